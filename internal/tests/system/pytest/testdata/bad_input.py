import os
import signal

import pytest

import zkcontroller
from zkcontroller import Cluster, ClusterError


@pytest.fixture(scope="module")
def cluster():
    with Cluster("orders:1:3") as cluster:
        yield cluster


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda c: c.fault("explode", broker=1), "explode"),
        (lambda c: c.fault("kill", broker=1, color="red"), "color"),
        (lambda c: c.kill(9), "broker 9"),
        (lambda c: c.kill(None), "broker"),
        (lambda c: c.fail("Produce", "NO_SUCH_ERROR"), "NO_SUCH_ERROR"),
        (lambda c: c.fail("Prodcue", "NOT_ENOUGH_REPLICAS"), "Prodcue"),
        (lambda c: c.lose_answer("Produce", topic="absent"), "absent"),
        (lambda c: c.lose_answer("Produce", times=0), "times"),
        (lambda c: c.delay("Fetch", 1, broker=9), "broker 9"),
        (lambda c: c.delay("Fetch", -1), "delay"),
        (lambda c: c.wait_for_leader("absent", 0, timeout=0.05), "absent"),
        (lambda c: c.leader("a/b?c d", 0), r"a/b\?c d"),
        (lambda c: c.isr("orders", 7), "7"),
        (lambda c: c.wait_for_leader("orders", 0, 9), "9"),
        (lambda c: c.wait_for_isr("orders", 0, [1], timeout=0.05), r"orders-0.*ISR"),
        (lambda c: c.wait_for_isr("orders", 0, []), "isr"),
        (lambda c: c.create_topic("orders", 1, 1), "exists"),
        (lambda c: c.create_topic("wide", 1, 4), "(?i)replica"),
        (lambda c: c.create_topic("odd", 1, 1, {"no.such.key": 1}), "no.such.key"),
    ],
)
def test_refused_call(cluster, call, message):
    with pytest.raises(ClusterError, match=message) as raised:
        call(cluster)
    assert "HTTP status" not in str(raised.value)
    assert len(cluster.isr("orders", 0)) == 3


@pytest.mark.parametrize(
    ("topics", "options", "message"),
    [
        (["orders:x:1"], {}, "orders:x:1"),
        (["orders:1:2"], {"brokers": 1}, "orders"),
        ([], {"profile": "9.9"}, r"9\.9"),
        ([], {"settings": {"min.insync.replicas": "many"}}, "many"),
        ([], {"ports": [9092]}, "1 port for 3 brokers"),
        ([], {"args": ["--no-such-flag"]}, "--no-such-flag"),
        ([], {"args": ["--help"]}, "instead of its addresses"),
    ],
)
def test_refused_start(topics, options, message):
    with pytest.raises(ClusterError, match=message):
        Cluster(*topics, **options)


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda _: Cluster(args="--lag-time 1s"), "list of words"),
        (lambda _: Cluster(ports=9092), r"such as \[9092\]"),
        (lambda _: Cluster(5), "not 5.*brokers="),
        (lambda _: Cluster("orders", 3, 3), "orders:3:3.*not 3"),
        (lambda _: Cluster(["a:1:1", "b:1:1"]), "each topic"),
        (lambda _: Cluster(settings=["num.partitions=2"]), "must be a dict"),
        (lambda c: c.create_topic("odd", 1, 1, "cleanup.policy=compact"), "must be a dict"),
    ],
)
def test_wrong_type(cluster, call, message):
    with pytest.raises(TypeError, match=message):
        call(cluster)


def test_missing_program(monkeypatch, tmp_path):
    monkeypatch.setattr(zkcontroller._process, "PROGRAM", str(tmp_path / "absent"))
    with pytest.raises(ClusterError, match=r"cannot be run.*absent"):
        Cluster()


@pytest.mark.skipif(os.name == "nt", reason="Windows has no SIGQUIT")
def test_crash_shows_the_output():
    cluster = Cluster()
    child = cluster._process._child
    os.kill(child.pid, signal.SIGQUIT)
    child.wait()
    with pytest.raises(ClusterError, match=r"(?s)does not answer.*goroutine"):
        cluster.timeline()
    with pytest.raises(ClusterError, match=r"(?s)exit code 2.*goroutine"):
        cluster.close()


def test_setting_without_effect():
    settings = {"broker.rack": "a", "inter.broker.protocol.version": "2.7"}
    with pytest.warns(UserWarning, match=r"no effect: broker\.rack$"):
        Cluster(brokers=1, settings=settings).close()
