"""These fail on purpose, and the Go test reads the report."""

import pytest

from zkcontroller import Cluster


def kill_leader(cluster, topic):
    cluster.create_topic(topic, 1, 3)
    cluster.kill(cluster.leader(topic, 0))


@pytest.fixture
def application(kafka):
    kill_leader(kafka, "in-setup")
    raise RuntimeError


@pytest.fixture(scope="module")
def own():
    with Cluster() as cluster:
        yield cluster


def test_fails(kafka):
    kill_leader(kafka, "in-test")
    kafka.lose_answer("EndTxn")
    raise RuntimeError


def test_fails_in_setup(application):
    pass


def test_fails_with_its_own_fixture(own):
    kill_leader(own, "own-fixture")
    raise RuntimeError


@pytest.fixture(scope="session")
def address():
    with Cluster("only-address:1:3", "pair:1:2") as cluster:
        cluster.kill(1)
        cluster.stop(2)  # warns, because no other broker can lead "pair"
        yield cluster.bootstrap_servers


def test_fails_with_only_an_address(address):
    raise RuntimeError


def test_fails_after_close(kafka):
    kafka.close()
    raise RuntimeError


def test_fails_without_a_cluster():
    raise RuntimeError


@pytest.mark.kafka("no-partitions:0:1")
def test_cannot_start(kafka):
    pass


def test_passes(kafka):
    kill_leader(kafka, "passing")
