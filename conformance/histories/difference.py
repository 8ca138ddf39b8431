"""What one step did to one partition under the two controllers."""

from typing import Any

from recording import EPOCHS, Partition, Step

PLACEMENT = {"replicas", "adding", "removing", "leader", "isr", "recovering"}


def values(p: Partition) -> dict[str, Any]:
    return {key: value for key, value in vars(p).items() if key != "sent"} | p.sent


def unequal(a: dict[str, Any], b: dict[str, Any]) -> set[str]:
    return {key for key in a.keys() | b.keys() if a.get(key) != b.get(key)}


class Difference:
    def __init__(self, protocol: str, kafka: list[Step], ours: list[Step], number: int, name: str) -> None:
        self.protocol = protocol
        self.name = name
        self.past = kafka[:number]
        self.step = kafka[number]
        self.previous = kafka[number - 1]
        self.our_previous = ours[number - 1]
        self.before = self.previous.partition(name)
        self.our_before = self.our_previous.partition(name)
        self.kafka = self.step.partition(name)
        self.ours = ours[number].partition(name)

        differing = unequal(values(self.kafka), values(self.ours))
        # Fields that still differ as an earlier step left them. Epochs are compared by how much they rise.
        self.inherited = differing & unequal(values(self.before), values(self.our_before))
        self.inherited.discard("answer")
        self.inherited.update(filter(self._only_repeats_controller_epoch, differing))
        self.fields = differing - self.inherited
        if self.kafka.replicas:
            self.fields.update(epoch for epoch in EPOCHS if self.extra(epoch))

    @property
    def diverges(self) -> bool:
        """Whether later steps find the partition in different states. Only its epochs show how far a deletion is."""
        deletion_differs = self.before.deleting and not self.fields.isdisjoint(EPOCHS)
        return deletion_differs or not self.fields.isdisjoint({*PLACEMENT, "plan"})

    def extra(self, epoch: str = "leader_epoch") -> int:
        """How much more our controller raised an epoch than Kafka's."""
        ours: int = getattr(self.ours, epoch) - getattr(self.our_before, epoch)
        kafka: int = getattr(self.kafka, epoch) - getattr(self.before, epoch)
        return ours - kafka

    def _only_repeats_controller_epoch(self, key: str) -> bool:
        """LeaderAndIsr names the controller that last wrote the state, which an earlier extra write may change."""
        kafka, ours = self.kafka.sent.get(key, {}), self.ours.sent.get(key, {})
        sent = kafka.get("controller_epoch"), ours.get("controller_epoch")
        stored = self.before.controller_epoch, self.our_before.controller_epoch
        return unequal(kafka, ours) == {"controller_epoch"} and sent == stored

    def __str__(self) -> str:
        lines = [f"before: {self.before}", f"Kafka:  {self.kafka}", f"ours:   {self.ours}"]
        if str(self.kafka) == str(self.ours) or self.inherited:
            lines.append(describe(self.fields, values(self.kafka), values(self.ours)))
        return "\n".join(lines)


def describe(keys: set[str], kafka: dict[str, Any], ours: dict[str, Any]) -> str:
    return "\n".join(f"{key}: Kafka {kafka.get(key)}, ours {ours.get(key)}" for key in sorted(keys))
