"""These pass although their faults hit nothing, and the Go test reads the warnings."""

import pytest

from zkcontroller import Cluster


@pytest.fixture(scope="module")
def shared():
    with Cluster(brokers=1) as cluster:
        cluster.lose_answer("EndTxn", name="of-module")
        yield cluster


def test_own(recwarn, kafka):
    kafka.lose_answer("OffsetCommit", group="biling", name="own")


def test_healed(shared):
    shared.lose_answer("Produce", name="healed")
    shared.heal()


def test_closed(recwarn):
    with Cluster(brokers=1) as cluster:
        cluster.lose_answer("Produce", name="closed")
    assert not recwarn.list


def test_expected(shared):
    shared.lose_answer("Produce", name="expected")
    assert shared.hits("expected") == 0


def test_last(shared):
    pass
