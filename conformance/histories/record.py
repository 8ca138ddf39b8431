"""Records a history under one controller, through "judge play"."""

import json
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from generate import Generator
from recording import RELEASES, History, Step


class BrokeOff(Exception):
    pass


class Session:
    """A running judge, with its own ZooKeeper, controller and brokers."""

    def __init__(self, judge: subprocess.Popen[str]) -> None:
        self.judge = judge
        self.steps: list[Step] = []

    def play(self, lines: list[str]) -> Step:
        results = {line: self.send(line) for line in lines}
        answers = {line: result for line, result in results.items() if result is not None}
        self.steps.append(Step(lines, answers, self.send("settle")))
        return self.steps[-1]

    def repeat(self, steps: list[Step]) -> None:
        self.play(steps[0].lines)
        for step in steps[1:]:
            self.play([line for line in step.lines if possible(line, self.steps[-1])])

    def send(self, line: str) -> Any:
        assert self.judge.stdin
        assert self.judge.stdout
        print(line, file=self.judge.stdin, flush=True)
        result = self.judge.stdout.readline()
        if not result:
            raise BrokeOff(f"the judge ended in step {len(self.steps)}, at: {line}")
        return json.loads(result)


def possible(line: str, last: Step) -> bool:
    """Whether a leader could make the line's ISR change. It may not, once its partition differs from Kafka's."""
    words = line.split()
    if line.startswith("isr write"):
        p = last.partition(words[2])
        sender, members = p.leader, words[3]
    elif line.startswith("api alter-partition"):
        p = last.partition(words[3])
        sender, members = int(words[2]), words[4].removeprefix("isr=")
    else:
        return True
    isr = set(map(int, members.split(",")))
    return sender == p.leader and sender in last.live and sender in isr and isr <= set(p.replicas)


@dataclass(frozen=True)
class Recorder:
    judge: Path
    program: Path
    jars: Path
    port: int
    quiet: float  # seconds without a change before a snapshot

    def generate(self, history: History) -> list[Step]:
        with self.session("--kafka-classpath", self.classpath(history)) as session:
            Generator(history, session.play).run()
            return session.steps

    def kafka_again(self, history: History, kafka: list[Step]) -> list[Step]:
        with self.session("--kafka-classpath", self.classpath(history)) as session:
            session.repeat(kafka)
            return session.steps

    def ours(self, kafka: list[Step]) -> list[Step]:
        with self.session("--controller", shlex.quote(str(self.program)) + " run --config {config}") as session:
            session.repeat(kafka)
            return session.steps

    def classpath(self, history: History) -> str:
        jars: list[Path] = []
        if history.protocol == "2.3":  # Its own ZooKeeper client cannot connect on Java 17.
            for name in ("zookeeper", "slf4j-reload4j", "reload4j"):
                jars += self.jars.glob(f"2.4.1/{name}*.jar")
        jars.append(self.jars / RELEASES[history.protocol] / "*")
        return ":".join(map(str, jars))

    @contextmanager
    def session(self, *controller: str) -> Iterator[Session]:
        command = [str(self.judge), "play", *controller, f"--zk-classpath={self.jars}/3.9.1/*"]
        command += [f"--port-base={self.port}", f"--quiet={self.quiet}s"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as judge:
            yield Session(judge)
