"""Makes the calls of the table in CALLS_TABLE, which must give the same results in Go and Java."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest
from confluent_kafka import Producer

from zkcontroller import Cluster, ClusterError, Record


def pairs(words: list[str]) -> dict[str, str]:
    return dict(word.split("=", 1) for word in words)


def fields(words: list[str]) -> dict[str, object]:
    return {
        key: value.split(",") if key == "partitions" else int(value) if value.isdigit() else value
        for key, value in pairs(words).items()
    }


def produce(k: Cluster, topic: str, key: str, value: str) -> None:
    producer = Producer({"bootstrap.servers": k.bootstrap_servers, "acks": 1})
    producer.list_topics(topic)
    producer.produce(topic, None if value == "-" else value, None if key == "-" else key, headers=[("h", b"x")])
    assert producer.flush(60) == 0


def describe(r: Record) -> str:
    [(header, header_value)] = r.headers
    key, value, x = ("-" if b is None else b.decode() for b in (r.key, r.value, header_value))
    return f"{r.partition}/{r.offset}:{key}={value},{header}={x}"


def listener(k: Cluster, name: str) -> str:
    servers = k.bootstrap_servers_on(name)
    return f"{servers.count(',') + 1} {'bootstrap' if servers == k.bootstrap_servers else 'other'}"


def call(k: Cluster, name: str, a: list[str]) -> object:
    if name in ("kill", "stop", "start", "restart", "pause", "resume", "freeze", "thaw", "mend"):
        return getattr(k, name)(int(a[0]))
    limit = int(a[-1]) / 1000 if name.startswith("wait-") else 0
    calls: dict[str, Callable[[], object]] = {
        "listener": lambda: listener(k, a[0]),
        "controller": k.controller,
        "leader": lambda: k.leader(a[0], int(a[1])),
        "isr": lambda: " ".join(map(str, sorted(k.isr(a[0], int(a[1]))))),
        "replicas": lambda: " ".join(map(str, k.replicas(a[0], int(a[1])))),
        "wait-other-leader": lambda: k.wait_for_leader(a[0], int(a[1]), other_than=int(a[2]), timeout=limit),
        "wait-isr": lambda: k.wait_for_isr(a[0], int(a[1]), map(int, a[2].split(",")), timeout=limit),
        "coordinator": lambda: k.coordinator(a[0]),
        "wait-group": lambda: k.wait_for_group(a[0], int(a[1]), timeout=limit),
        "wait-reading": lambda: k.wait_until_reading(a[0], int(a[1]), timeout=limit),
        "wait-committed": lambda: k.wait_until_committed(a[0], a[1], timeout=limit),
        "wait-commit": lambda: k.wait_for_commit(a[0], a[1], int(a[2]), int(a[3]), timeout=limit),
        "fault": lambda: k.fault(a[0], **fields(a[1:])),
        "faults": lambda: " ".join(f"{f['op']}:{f['broker']}" for f in k.faults()),
        "heal": k.heal,
        "reset": k.reset,
        "fail": lambda: k.fail(a[0], a[1]),
        "fail-topic": lambda: k.fail(a[0], a[1], topic=a[2]),
        "lose-answer": lambda: k.lose_answer(a[0]),
        "kill-at": lambda: k.kill_at(a[0], topic=a[1]),
        "cut-zookeeper": lambda: k.cut_zookeeper(int(a[0])),
        "aim": lambda: k.fail(
            a[0], a[1], partition=a[2], group=a[3], transactional_id=a[4], client_id=a[5], skip=int(a[6]), name=a[7]
        ),
        "hits": lambda: k.hits(a[0]),
        "wait-hits": lambda: k.wait_for_hits(a[0], int(a[1]), timeout=limit),
        "last-missed": lambda: k.missed_faults()[-1],
        "clear-requests": k.clear_request_faults,
        "last-fault": lambda: [e.message for e in k.timeline() if e.message.startswith("all brokers: ")][-1],
        "create-topic": lambda: k.create_topic(a[0], int(a[1]), int(a[2]), pairs(a[3:])),
        "delete-topic": lambda: k.delete_topic(a[0]),
        "add-broker": lambda: k.add_broker(*a),
        "move-leader": lambda: k.move_leader(a[0], int(a[1]), int(a[2])),
        "reassign": lambda: k.reassign(a[0], int(a[1]), map(int, a[2:])),
        "wait-reassignment": lambda: k.wait_for_reassignment(a[0], int(a[1]), timeout=limit),
        "produce": lambda: produce(k, *a),
        "records": lambda: " ".join(map(describe, k.records(a[0]))),
        "lost": lambda: " ".join(f"{x.topic}-{x.partition}:{x.first_offset}-{x.last_offset}" for x in k.lost_records()),
        "change-address": lambda: k.change_address(int(a[0])),
    }
    return calls[name]()


@pytest.mark.filterwarnings("ignore:zkcontroller. 2 keys are not used here.*listener")  # all listeners are plain
def test_table() -> None:
    lines = [line for line in Path(os.environ["CALLS_TABLE"]).read_text().splitlines() if line and line[0] != "#"]
    assert len(lines) >= 30
    wrong = []
    clusters: list[Cluster] = []
    for line in lines:
        words, has_result, want = line.partition(" =>")
        name, *args = words.split()
        fails = want.startswith(" error: ")
        try:
            got = None
            if name == "new":
                topics = [a for a in args if ":" in a.partition("=")[0]]
                settings = [a.replace("+", " ") for a in args if a not in topics]
                clusters.append(Cluster(*topics, settings=pairs(settings)))
            else:
                got = call(clusters[-1], name, args)
            if fails or (has_result and str(got) != want.strip()):
                wrong.append(f"{line}\nhas the result {got}")
        except ClusterError as e:
            if not fails or want.removeprefix(" error: ") not in str(e):
                wrong.append(f"{line}\nhas the error {e}")
    for cluster in clusters:
        cluster.close()
    assert not wrong, "\n".join(wrong)
