"""Tests whose faults hit nothing. The Go test reads which of them fail and warn, as their names say."""

import unittest
from collections.abc import Iterator

import pytest
from confluent_kafka import Consumer, Producer

from zkcontroller import Cluster

pytestmark = pytest.mark.kafka("orders:1:3")


def write(kafka: Cluster) -> None:
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers})
    producer.produce("orders", b"tea")
    assert producer.flush(120) == 0


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster("orders:1:3") as started:
        yield started


@pytest.fixture
def shared(cluster: Cluster) -> Iterator[Cluster]:
    yield cluster
    cluster.reset()


@pytest.fixture
def with_fault(kafka: Cluster) -> None:
    kafka.lose_answer("Produce")


@pytest.fixture
def consumer(kafka: Cluster) -> Iterator[Consumer]:
    settings = {"bootstrap.servers": kafka.bootstrap_servers, "group.id": "billing", "auto.offset.reset": "earliest"}
    member = Consumer(settings)
    member.subscribe(["orders"])
    yield member
    member.close()


@pytest.fixture
def broken_teardown() -> Iterator[None]:
    yield
    raise RuntimeError("on purpose")


def test_fails_alone(kafka: Cluster) -> None:
    kafka.lose_answer("EndTxn")


@pytest.mark.filterwarnings("ignore")
def test_fails_despite_a_filter(kafka: Cluster) -> None:
    kafka.lose_answer("EndTxn")


def test_fails_and_warns_of_the_aimed_one(kafka: Cluster) -> None:
    kafka.lose_answer("EndTxn")
    kafka.lose_answer("Produce", broker=1)


def test_fails_although_a_fixtures_fault_hits(kafka: Cluster, with_fault: None) -> None:
    kafka.lose_answer("EndTxn")
    write(kafka)


def test_fails_after_heal(kafka: Cluster) -> None:
    kafka.lose_answer("Produce")
    kafka.heal()
    write(kafka)


def test_fails_after_close() -> None:
    with Cluster(brokers=1) as own:
        own.lose_answer("Produce")


def test_passes_with_a_hit_before_a_reset(shared: Cluster) -> None:
    shared.lose_answer("Produce")
    write(shared)


def test_warns_after_asking_for_missed_faults(shared: Cluster) -> None:
    shared.lose_answer("Produce")
    assert len(shared.missed_faults()) == 1


def test_fails_before_a_reset(shared: Cluster) -> None:
    shared.lose_answer("Produce")


def test_passes_after_another_tests_miss(shared: Cluster) -> None:
    write(shared)


def test_passes_after_asking_for_hits(shared: Cluster) -> None:
    shared.lose_answer("Produce")
    assert shared.hits("Produce") == 0


def test_passes_with_a_hit_in_teardown(kafka: Cluster, consumer: Consumer) -> None:
    write(kafka)
    assert consumer.poll(120).value() == b"tea"
    kafka.delay("LeaveGroup", 0.01)


def test_warns_if_another_fault_hits(kafka: Cluster, recwarn: pytest.WarningsRecorder) -> None:
    kafka.lose_answer("EndTxn")
    kafka.lose_answer("Produce")
    write(kafka)


def test_warns_if_another_clusters_fault_hits(kafka: Cluster, recwarn: pytest.WarningsRecorder) -> None:
    with Cluster(brokers=1) as own:
        own.lose_answer("Produce")
    assert not recwarn.list
    kafka.lose_answer("Produce")
    write(kafka)


def test_warns_with_a_fault_for_each_broker(kafka: Cluster) -> None:
    for broker in kafka.brokers:
        kafka.lose_answer("Produce", broker=broker)
    write(kafka)


@pytest.mark.parametrize(
    "aim", [{"broker": 1}, {"partition": "orders-0"}, {"skip": 1}], ids=lambda aim: next(iter(aim))
)
def test_warns_if_it_could_be_chance(kafka: Cluster, aim: dict[str, object]) -> None:
    kafka.lose_answer("Produce", **aim)


def test_warns_of_a_fixtures_fault(with_fault: None) -> None:
    pass


def test_warns_of_a_requested_fixtures_fault(request: pytest.FixtureRequest) -> None:
    request.getfixturevalue("with_fault")


def test_warns_beside_an_error_in_teardown(kafka: Cluster, broken_teardown: None) -> None:
    kafka.lose_answer("Produce")


def test_warns_when_skipped(kafka: Cluster) -> None:
    kafka.lose_answer("Produce")
    pytest.skip("on purpose")


@pytest.mark.parametrize("passes", [False, True])
@pytest.mark.xfail(reason="on purpose")
def test_warns_under_xfail(kafka: Cluster, passes: bool) -> None:
    kafka.lose_answer("Produce")
    assert passes


class TestWithUnittest(unittest.TestCase):
    def setUp(self) -> None:
        self.kafka = Cluster(brokers=1)
        self.addCleanup(self.kafka.close)
        self.kafka.lose_answer("Produce")

    def test_warns_of_a_fault_of_set_up(self) -> None:
        pass

    def test_fails_and_warns_of_a_fault_of_set_up(self) -> None:
        self.kafka.lose_answer("EndTxn")


class TestWithASharedFault:
    @pytest.fixture(scope="class", autouse=True)
    @staticmethod
    def faulty() -> Iterator[None]:
        with Cluster(brokers=1) as started:
            started.lose_answer("EndTxn")
            yield

    def test_passes_while_a_later_test_may_meet_it(self) -> None:
        pass

    def test_warns_at_the_end(self) -> None:
        pass
