"""Records and compares one history, and does both again if the controllers differ."""

from dataclasses import dataclass, replace
from pathlib import Path

from compare import Comparison, compare
from record import Recorder
from recording import History, Step, load, save


@dataclass
class Verdict:
    kafka: list[Step]
    ours: list[Step]
    comparison: Comparison
    first: Comparison  # the same, unless the history was recorded twice

    @property
    def confirmed(self) -> set[tuple[int, str]]:
        return self.first.unexplained.keys() & self.comparison.unexplained.keys()


def check(history: History, recorder: Recorder, folder: Path, only_ours: bool) -> Verdict:
    kafka_file, our_file = folder / "kafka.jsonl", folder / "ours.jsonl"
    if not only_ours:
        folder.mkdir(parents=True, exist_ok=True)
        save(kafka_file, recorder.generate(history))
    kafka = load(kafka_file)
    (folder / "history.script").write_text(script(kafka))
    ours = recorder.ours(kafka)
    save(our_file, ours)
    first = compare(history.protocol, kafka, ours)
    if not first.unexplained:
        return Verdict(kafka, ours, first, first)

    # On a busy machine, a snapshot can come before the controller has finished.
    patient = replace(recorder, quiet=3 * recorder.quiet)
    if not only_ours:
        save(folder / "kafka-first.jsonl", kafka)
        kafka = patient.kafka_again(history, kafka)
        save(kafka_file, kafka)
    save(folder / "ours-first.jsonl", ours)
    ours = patient.ours(kafka)
    save(our_file, ours)
    return Verdict(kafka, ours, compare(history.protocol, kafka, ours), first)


def script(steps: list[Step]) -> str:
    """The history as a script for "judge run", from which to cut a small case."""
    return "".join("\n".join([f"# step {number}", *step.lines, "settle\n"]) for number, step in enumerate(steps))
