"""The two faults by which a leader loses records, with confluent-kafka."""

import pytest
from confluent_kafka import Producer

from zkcontroller import Cluster, ClusterError

pytestmark = pytest.mark.kafka("orders:1:3")

ACKS_1: dict[str, object] = {"acks": 1}


def connect(kafka: Cluster, settings: dict[str, object]) -> Producer:
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, **settings})
    producer.list_topics("orders")
    return producer


def write(producer: Producer, *values: bytes) -> None:
    """Write each value in a request of its own, which must be acknowledged."""
    errors: list[object] = []
    for value in values:
        producer.produce("orders", value, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(120) == 0
    assert errors == [None] * len(values)


def stored(kafka: Cluster) -> list[bytes | None]:
    return [record.value for record in kafka.records("orders")]


def lost(kafka: Cluster) -> list[tuple[int, int]]:
    return [(loss.first_offset, loss.last_offset) for loss in kafka.lost_records()]


@pytest.mark.parametrize(
    ("settings", "kept", "losses"),
    [(ACKS_1, [b"tea", b"rice"], [(1, 1)]), ({"enable.idempotence": True}, [b"tea", b"milk", b"rice"], [])],
)
def test_kill_at(kafka: Cluster, settings: dict[str, object], kept: list[bytes], losses: list[tuple[int, int]]) -> None:
    leader = kafka.leader("orders", 0)
    kafka.kill_at("Produce", partition="orders-0", client_id="shop", skip=1, name="second")
    write(connect(kafka, {"client.id": "shop", **settings}), b"tea", b"milk", b"rice")
    assert (stored(kafka), lost(kafka)) == (kept, losses)
    assert kafka.hits("second") == 1
    assert kafka.faults() == [{"op": "kill", "broker": leader}]


def test_kill_at_that_hits_nothing(kafka: Cluster) -> None:
    with pytest.raises(TypeError, match="would kill every broker"):
        kafka.kill_at("Produce", times=None)
    with pytest.raises(ClusterError, match='topic "ordres" does not exist'):
        kafka.kill_at("Produce", topic="ordres")
    kafka.kill_at("Produce", times=2, client_id="other")
    write(connect(kafka, ACKS_1), b"tea")
    assert len(kafka.missed_faults()) == 1  # the Go test reads the warning


def test_cut_zookeeper(kafka: Cluster) -> None:
    old = kafka.leader("orders", 0)
    producer = connect(kafka, ACKS_1)
    write(producer, b"tea")
    assert stored(kafka) == [b"tea"]  # the followers have it too
    kafka.cut_zookeeper(old)
    assert kafka.leader("orders", 0) != old
    write(producer, b"milk")
    kafka.mend(old)
    assert kafka.faults() == []
    assert (stored(kafka), lost(kafka)) == ([b"tea"], [(1, 1)])
