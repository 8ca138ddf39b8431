"""A recording: the steps of a history, each with the state in which it left the cluster."""

import json
from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

PLAN = "/admin/reassign_partitions"
TOPICS = "/brokers/topics/"
MARKERS = "/admin/delete_topics/"
EPOCHS = ("leader_epoch", "partition_epoch")
# The release of Kafka that records each protocol version.
RELEASES = {"2.3": "2.3.1", "2.6": "3.9.1", "3.9": "3.9.1"}


@dataclass(frozen=True)
class History:
    protocol: str
    seed: int

    def __str__(self) -> str:
        return f"{self.protocol}-{self.seed}"


@dataclass
class Partition:
    """All that a step shows of a partition. One that does not exist has no replicas."""

    replicas: list[int] = field(default_factory=list)
    adding: list[int] = field(default_factory=list)
    removing: list[int] = field(default_factory=list)
    leader: int | None = None  # None without a state znode
    isr: list[int] = field(default_factory=list)
    recovering: bool = False
    leader_epoch: int = 0
    partition_epoch: int = 0
    controller_epoch: int = 0
    plan: list[int] = field(default_factory=list)  # its target in /admin/reassign_partitions
    deleting: bool = False
    topic_format: int = 0
    topic_id: str | None = None
    answer: Any = None
    sent: dict[str, Any] = field(default_factory=dict)  # what brokers were sent, by "hosted ID" and "metadata ID"

    @property
    def moving(self) -> bool:
        return bool(self.adding or self.removing)

    @property
    def origin(self) -> list[int]:
        return without(self.replicas, self.adding)

    @property
    def placement(self) -> tuple[object, ...]:
        return self.replicas, self.adding, self.removing, self.leader, self.isr, self.recovering

    def __str__(self) -> str:
        """The notation of testdata/histories."""
        words = [f"RS={compact(self.replicas)}" if self.replicas else "absent"]
        if self.moving:
            words.append(f"AR={compact(self.adding)} RR={compact(self.removing)}")
        if self.leader is not None:
            words.append(f"L={self.leader} LE={self.leader_epoch} ISR={compact(self.isr)}")
            words.append(f"PE={self.partition_epoch} CE={self.controller_epoch}")
        if self.recovering:
            words.append("RECOVERING")
        if self.plan:
            words.append(f"plan={compact(self.plan)}")
        return " ".join(words)


@dataclass
class Step:
    """Some lines of the judge's script, the answers by line, and the judge's snapshot after them."""

    lines: list[str]
    answers: dict[str, Any]
    snapshot: dict[str, Any]

    @property
    def znodes(self) -> dict[str, Any]:
        znodes: dict[str, Any] = self.snapshot["znodes"]
        return znodes

    @property
    def live(self) -> list[int]:
        return list(self.snapshot["registered"])

    def has(self, *prefixes: str) -> bool:
        return any(line.startswith(prefixes) for line in self.lines)

    def partition(self, name: str) -> Partition:
        return self.partitions.get(name, Partition())

    def of_topic(self, topic: str) -> list[Partition]:
        return [p for name, p in self.partitions.items() if topic_of(name) == topic]

    @cached_property
    def topics(self) -> list[str]:
        return [path.removeprefix(TOPICS) for path in self.znodes if path.rpartition("/")[0] + "/" == TOPICS]

    @cached_property
    def partitions(self) -> dict[str, Partition]:
        found: dict[str, Partition] = defaultdict(Partition)
        for topic in self.topics:
            for number in self.znodes[TOPICS + topic]["partitions"]:
                found[f"{topic}-{number}"] = self._stored(topic, number)
        for entry in self.znodes.get(PLAN, {}).get("partitions", []):
            found[f"{entry['topic']}-{entry['partition']}"].plan = entry["replicas"]
        self._add_sent(found)
        self._add_answers(found)
        return dict(found)

    @cached_property
    def cluster(self) -> dict[str, Any]:
        """What belongs to no partition."""
        values = {key: value for key, value in self.snapshot.items() if key not in ("znodes", "sinks", "info")}
        for path, data in self.znodes.items():
            of_a_topic = path.startswith(TOPICS) or path.rpartition("/")[2] in self.topics
            if path != PLAN and not of_a_topic:
                values[path] = compact(data)
        for broker in self.live:
            values[f"live brokers sent to {broker}"] = self.snapshot["sinks"][str(broker)]["live_brokers"]
        for line, answer in self.answers.items():
            if answer.get("error") != "NONE":
                values[line] = answer.get("error", answer)
        return values

    def _stored(self, topic: str, number: str) -> Partition:
        assignment = self.znodes[TOPICS + topic]
        state_path = f"{TOPICS}{topic}/partitions/{number}/state"
        state = self.znodes.get(state_path, {})
        return Partition(
            replicas=assignment["partitions"][number],
            adding=assignment.get("adding_replicas", {}).get(number, []),
            removing=assignment.get("removing_replicas", {}).get(number, []),
            leader=state.get("leader"),
            isr=state.get("isr", []),
            recovering=bool(state.get("leader_recovery_state")),
            leader_epoch=state.get("leader_epoch", 0),
            partition_epoch=self.snapshot["info"]["state_versions"].get(state_path, 0),
            controller_epoch=state.get("controller_epoch", 0),
            deleting=MARKERS + topic in self.znodes,
            topic_format=assignment["version"],
            topic_id=assignment.get("topic_id"),
        )

    def _add_sent(self, partitions: dict[str, Partition]) -> None:
        for broker, sink in self.snapshot["sinks"].items():
            for kind in ("hosted", "metadata"):
                for name, row in sink[kind].items():
                    if row.get("status") != "deleted":
                        partitions[name].sent[f"{kind} {broker}"] = relative_epochs(row, partitions[name])

    def _add_answers(self, partitions: dict[str, Partition]) -> None:
        for line, answer in self.answers.items():
            if "partition" in answer:  # api alter-partition BROKER T-P
                altered = partitions[line.split()[3]]
                altered.answer = relative_epochs(answer["partition"], altered)
            for name, error in answer.get("partitions", {}).items():
                partitions[name].answer = error
            for name in answer.get("remaining", []):
                partitions[name].answer = "remaining"


def relative_epochs(row: dict[str, Any], stored: Partition) -> dict[str, Any]:
    """Keeps only whether each epoch is ZooKeeper's, so that one extra epoch does not make all later rows differ."""
    epochs = row.keys() & EPOCHS
    return row | {key: "current" if row[key] == getattr(stored, key) else "stale" for key in epochs}


def save(path: Path, steps: list[Step]) -> None:
    path.write_text("".join(compact([step.lines, step.answers, step.snapshot]) + "\n" for step in steps))


def load(path: Path) -> list[Step]:
    return [Step(*json.loads(line)) for line in path.read_text().splitlines()]


def topic_of(partition: str) -> str:
    return partition.rpartition("-")[0]


def without(brokers: Iterable[int], others: Collection[int]) -> list[int]:
    return [broker for broker in brokers if broker not in others]


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))
