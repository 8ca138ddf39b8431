from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer
from zkcontroller import Cluster, ClusterError


@pytest.mark.kafka("invoices:3:3")
def test_the_wait_succeeds_only_after_the_commit(kafka: Cluster) -> None:
    servers = {"bootstrap.servers": kafka.bootstrap_servers}
    producer = Producer(servers)
    producer.produce("invoices", b"5")
    assert producer.flush(60) == 0

    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": "false"}
    with closing(Consumer({**servers, **settings})) as consumer:
        consumer.subscribe(["invoices"])
        invoice = consumer.poll(60)
        assert invoice is not None and invoice.value() == b"5"
        with pytest.raises(ClusterError):
            kafka.wait_until_committed("billing", "invoices", timeout=1)

        consumer.commit(asynchronous=False)
        kafka.wait_until_committed("billing", "invoices")
