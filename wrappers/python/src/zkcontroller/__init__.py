"""A replicating Kafka cluster for tests, whose brokers and requests fail on demand."""

from ._cluster import Cluster, Event, Loss
from ._process import ClusterError
from ._records import Record

__all__ = ["Cluster", "ClusterError", "Event", "Loss", "Record"]
