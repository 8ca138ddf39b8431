"""A test of a producer that retries. The Go test reads which cases fail, and why."""

import pytest
from confluent_kafka import Producer

from zkcontroller import Cluster

pytestmark = pytest.mark.kafka("orders:1:3")


def assert_written_once(kafka: Cluster, *, idempotent: bool) -> None:
    settings = {"bootstrap.servers": kafka.bootstrap_servers, "client.id": "shop", "enable.idempotence": idempotent}
    producer = Producer(settings)
    producer.produce("orders", b"tea")
    assert producer.flush(120) == 0
    copies = len(kafka.records("orders"))
    assert copies == 1


def test_wrong_client_id(kafka: Cluster) -> None:
    kafka.lose_answer("Produce", client_id="shpo")
    assert_written_once(kafka, idempotent=False)


@pytest.mark.parametrize("idempotent", [False, True])
def test_timeout(kafka: Cluster, idempotent: bool) -> None:
    kafka.fail("Produce", "REQUEST_TIMED_OUT")
    assert_written_once(kafka, idempotent=idempotent)
