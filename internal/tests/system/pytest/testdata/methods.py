import multiprocessing
import os
import socket
import warnings

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource

from zkcontroller import Cluster, ClusterError, Loss, Record

PATIENCE = 120

pytestmark = pytest.mark.kafka("orders:1:3")


def produce(kafka, settings=None):
    """Send a record to orders, and return its error code or None."""
    errors = []
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, **(settings or {})})
    producer.produce("orders", b"record", on_delivery=lambda error, _: errors.append(error and error.code()))
    assert producer.flush(PATIENCE) == 0
    return errors[0]


def records(kafka):
    """Count the records of orders."""
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "counter"})
    try:
        return consumer.get_watermark_offsets(TopicPartition("orders", 0), PATIENCE)[1]
    finally:
        consumer.close()


def config(kafka, kind, name, key):
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    (answer,) = admin.describe_configs([ConfigResource(kind, name)]).values()
    return answer.result(PATIENCE)[key].value


@pytest.mark.kafka("a:1:1:retention.ms=1234", brokers=2, settings={"auto.create.topics.enable": False})
def test_marker_and_addresses(kafka):
    metadata = AdminClient({"bootstrap.servers": kafka.bootstrap_servers}).list_topics(timeout=PATIENCE)
    assert kafka.brokers == {b.id: f"{b.host}:{b.port}" for b in metadata.brokers.values()}
    assert list(kafka.brokers) == [1, 2]
    assert "orders" not in metadata.topics
    assert config(kafka, "topic", "a", "retention.ms") == "1234"
    assert config(kafka, "broker", "1", "auto.create.topics.enable") == "false"
    host, port = kafka.zookeeper.split(":")
    with socket.create_connection((host, int(port)), PATIENCE) as zookeeper:
        zookeeper.sendall(b"srvr")
        assert zookeeper.recv(100).startswith(b"Zookeeper version")


def test_fixed_ports():
    port = int(os.environ["FREE_PORT"])
    with pytest.warns(UserWarning, match="listeners; to fix the brokers' ports, give --ports, .* the option ports"):
        Cluster(brokers=1, settings={"listeners": f"PLAINTEXT://localhost:{port}"}).close()
    with Cluster("orders:1:2", brokers=2, ports=[0, port]) as cluster:
        assert cluster.brokers[2] == f"127.0.0.1:{port}"
        assert produce(cluster) is None


def test_create_topic(kafka):
    kafka.create_topic("payments", 4, 2, {"min.insync.replicas": 2})
    assert len(kafka.isr("payments", 3)) == 2
    assert config(kafka, "topic", "payments", "min.insync.replicas") == "2"


@pytest.mark.parametrize(("method", "event"), [("kill", "killed"), ("stop", "is stopping")])
def test_end_and_start(kafka, method, event):
    old = kafka.leader("orders", 0)
    getattr(kafka, method)(old)
    assert old not in kafka.isr("orders", 0)
    new = kafka.wait_for_leader("orders", 0, other_than=old)
    assert new != old
    assert kafka.wait_for_leader("orders", 0, new) == new
    for condition in ({"broker": old}, {"other_than": new}):
        with pytest.raises(ClusterError, match="orders-0"):
            kafka.wait_for_leader("orders", 0, timeout=0.05, **condition)
    kafka.start(old)
    kafka.wait_for_isr("orders", 0, kafka.brokers, timeout=PATIENCE)
    assert sorted(kafka.isr("orders", 0)) == [1, 2, 3]
    assert any(f"broker {old} {event}" in e.message for e in kafka.timeline())


def test_restart(kafka):
    old = kafka.leader("orders", 0)
    kafka.restart(old)
    assert kafka.leader("orders", 0) != old
    kafka.wait_for_isr("orders", 0, [3, 2, 1], timeout=PATIENCE)


@pytest.mark.kafka("orders:1:2", args=["--lag-time", "1s"])
def test_pause_and_resume(kafka):
    leader = kafka.leader("orders", 0)
    (follower,) = set(kafka.isr("orders", 0)) - {leader}
    kafka.pause(follower)
    assert produce(kafka) is None
    kafka.wait_for_isr("orders", 0, [leader], timeout=PATIENCE)
    kafka.resume(follower)
    kafka.wait_for_isr("orders", 0, [leader, follower], timeout=PATIENCE)


@pytest.mark.kafka
def test_topic_that_the_producer_creates(kafka):
    kafka.fail("Produce", "INVALID_RECORD", topic="orders", new_topic=True)
    assert produce(kafka) == KafkaError.INVALID_RECORD
    kafka.kill(kafka.leader("orders", 0))
    assert produce(kafka) is None


def test_fail(kafka):
    refused, no_retries = KafkaError.NOT_ENOUGH_REPLICAS, {"retries": 0}
    kafka.fail("Produce", "NOT_ENOUGH_REPLICAS", times=2, topic="orders", broker=kafka.leader("orders", 0))
    assert [produce(kafka, no_retries) for _ in range(3)] == [refused, refused, None]
    kafka.fail("Produce", "NOT_ENOUGH_REPLICAS", times=None)
    assert [produce(kafka, no_retries) for _ in range(3)] == [refused] * 3
    kafka.fault("clear-requests")
    assert produce(kafka, no_retries) is None


@pytest.mark.parametrize(
    ("options", "stored"), [({}, 1), ({"applied": True}, 1), ({"applied": False}, 0), ({"overtake": True}, 0)]
)
def test_applied_fault(kafka, options, stored):
    kafka.fail("Produce", "REQUEST_TIMED_OUT", **options)
    assert produce(kafka, {"retries": 0}) == KafkaError.REQUEST_TIMED_OUT
    assert len(kafka.records("orders")) == stored


def test_eviction_without_applied_warns(kafka):
    with pytest.warns(UserWarning, match="set applied"):
        kafka.fail("OffsetCommit", "UNKNOWN_MEMBER_ID")
    assert kafka.hits("OffsetCommit") == 0


def test_delay(kafka):
    kafka.delay("Produce", 30, times=None)
    assert produce(kafka, {"message.timeout.ms": 1000}) in (KafkaError._MSG_TIMED_OUT, KafkaError._TIMED_OUT)
    assert any("30s" in e.message for e in kafka.timeline())
    kafka.missed_faults()  # allows a miss: on a slow machine, the record can expire before it is sent


@pytest.mark.parametrize(("idempotent", "written"), [(True, 1), (False, 2)])
def test_lost_answer(kafka, idempotent, written):
    kafka.lose_answer("Produce")
    assert produce(kafka, {"enable.idempotence": idempotent}) is None
    assert records(kafka) == written


def test_fault_returns_the_answer(kafka):
    assert "state" in kafka.fault("status", broker=2)


@pytest.mark.kafka("orders:1:3", secure=True)
def test_secure(kafka):
    old = kafka.leader("orders", 0)
    kafka.kill(old)
    assert kafka.leader("orders", 0) != old
    assert "alice.pem" in os.listdir(kafka.secure_dir)


def test_close(kafka):
    kafka.close()
    kafka.close()
    with pytest.raises(ClusterError, match="closed"):
        kafka.timeline()


@pytest.mark.skipif(os.name == "nt", reason="Windows cannot fork")
def test_forked_child_can_use_but_not_close_it(kafka):
    def work():
        with kafka:
            kafka.kill(2)

    child = multiprocessing.get_context("fork").Process(target=work)
    child.start()
    child.join()
    assert child.exitcode == 0
    assert sorted(kafka.isr("orders", 0)) == [1, 3]


def test_ignores_the_environment(monkeypatch, tmp_path):
    monkeypatch.setenv("ZKC_CONFIG", str(tmp_path / "absent.properties"))
    with socket.socket() as unused:  # bound, but refuses connections
        unused.bind(("127.0.0.1", 0))
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{unused.getsockname()[1]}")
        monkeypatch.setenv("no_proxy", "")
        with Cluster("orders:1:1") as cluster:
            assert cluster.leader("orders", 0) in cluster.brokers


@pytest.mark.kafka("orders:1:3", racks=["a", "b"])
def test_shape(kafka):
    old = kafka.brokers[2]
    assert kafka.change_address(2) == kafka.brokers[2] != old
    assert kafka.add_broker("b") == 4
    kafka.move_leader("orders", 0, 4)
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    metadata = admin.list_topics(timeout=PATIENCE)
    assert kafka.brokers == {b.id: f"{b.host}:{b.port}" for b in metadata.brokers.values()}
    assert old not in kafka.bootstrap_servers.split(",")
    assert metadata.topics["orders"].partitions[0].leader == 4
    assert metadata.controller_id == kafka.controller()
    kafka.delete_topic("orders")
    assert "orders" not in admin.list_topics(timeout=PATIENCE).topics
    with pytest.raises(ClusterError, match='rack "c" does not exist'):
        kafka.add_broker("c")


@pytest.mark.kafka("orders:1:2")
def test_leader_dies_during_reassignment(kafka):
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "enable.idempotence": True})
    values = [str(n).encode() for n in range(30)]

    def write(some):
        for value in some:
            producer.produce("orders", value)
        assert producer.flush(PATIENCE) == 0

    assert kafka.leader("orders", 0) == 2
    write(values[:10])
    kafka.pause(3)
    kafka.reassign("orders", 0, [3])
    write(values[10:20])
    kafka.kill(2)
    write(values[20:])
    with pytest.raises(ClusterError, match="lacks broker 3; broker 3 has the fault pause"):
        kafka.wait_for_reassignment("orders", 0, timeout=0)
    kafka.resume(3)
    kafka.wait_for_reassignment("orders", 0)
    assert kafka.replicas("orders", 0) == [3]

    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "reader"})
    try:
        consumer.assign([TopicPartition("orders", 0, 0)])
        assert [record.value() for record in consumer.consume(len(values), PATIENCE)] == values
    finally:
        consumer.close()


def test_freeze_and_heal(kafka):
    leader = kafka.leader("orders", 0)
    kafka.freeze(leader)
    assert produce(kafka, {"message.timeout.ms": 300}) == KafkaError._MSG_TIMED_OUT
    kafka.lose_answer("EndTxn")
    assert [fault["op"] for fault in kafka.faults()] == ["freeze", "lose-answer"]
    kafka.thaw(leader)
    assert produce(kafka) is None
    kafka.kill(leader)
    kafka.heal()
    assert kafka.faults() == []
    assert kafka.hits("EndTxn") == 0


def test_group(kafka):
    with pytest.raises(ClusterError, match='group "a/b" does not exist'):
        kafka.coordinator("a/b")
    settings = {"bootstrap.servers": kafka.bootstrap_servers, "group.id": "a/b", "auto.offset.reset": "earliest"}
    consumer = Consumer(settings)
    consumer.subscribe(["orders"])
    assert produce(kafka) is None
    consumer.commit(consumer.poll(PATIENCE))
    kafka.wait_for_group("a/b", 1, timeout=PATIENCE)
    kafka.wait_for_commit("a/b", "orders", 0, 1, timeout=PATIENCE)
    with pytest.raises(ClusterError, match="has committed orders-0:1"):
        kafka.wait_for_commit("a/b", "orders", 0, 2, timeout=0)
    kafka.wait_until_committed("a/b", "orders")
    assert produce(kafka) is None
    with pytest.raises(ClusterError, match="orders-0 has a record at offset 1, and the group has committed 1"):
        kafka.wait_until_committed("a/b", "orders", timeout=0)
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    assert kafka.coordinator("a/b") == admin.describe_consumer_groups(["a/b"])["a/b"].result(PATIENCE).coordinator.id
    consumer.close()


@pytest.mark.kafka("orders:1:2", args=["--lag-time", "10m"])
def test_lost_records(kafka):
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "acks": 1, "client.id": "shop"})
    leader, follower = kafka.isr("orders", 0)
    kafka.pause(follower)
    for _ in range(3):
        producer.produce("orders", b"hello")
    assert producer.flush(PATIENCE) == 0
    assert kafka.lost_records() == []
    kafka.kill(leader)
    assert kafka.lost_records() == [Loss("orders", 0, 0, 2, 3, 1, "shop", follower, 1, False)]


@pytest.mark.kafka("orders:1:1")
def test_lost_records_fails_without_a_leader(kafka):
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers})
    producer.list_topics("orders")
    producer.produce("orders", b"hello", timestamp=1_700_000_000_001)
    assert producer.flush(PATIENCE) == 0
    assert kafka.records("orders") == [Record(0, 0, 1_700_000_000_001, None, b"hello", [])]
    kafka.kill(kafka.leader("orders", 0))
    with pytest.raises(ClusterError, match="cannot be ruled out: orders-0 can get no leader"):
        kafka.lost_records()


@pytest.mark.kafka("orders:1:1")
def test_records_behind_an_open_transaction_warn(kafka):
    copier = Producer({"bootstrap.servers": kafka.bootstrap_servers, "transactional.id": "copier"})
    copier.init_transactions(PATIENCE)
    copier.begin_transaction()
    for producer in copier, Producer({"bootstrap.servers": kafka.bootstrap_servers}):
        producer.list_topics("orders")
        producer.produce("orders", b"hello")
        assert producer.flush(PATIENCE) == 0
    with pytest.warns(UserWarning, match="a transaction is still open"):
        assert kafka.records("orders") == []
    with warnings.catch_warnings(record=True) as shown:
        warnings.simplefilter("error")
        assert kafka.records("orders") == []
    assert len(shown) == 1
