"""The known differences from Kafka. docs/differences.md has the main ones, and links here for the rest.

A rule names both the situation and the two outcomes, so that it hides no other difference.
"""

from itertools import takewhile

from difference import Difference
from recording import EPOCHS, topic_of, without


def explain(d: Difference) -> str | None:
    """Returns the name of the rule that explains a difference."""
    rules = BEFORE_2_4 if d.protocol == "2.3" else FROM_2_4
    return next((rule.__name__ for rule in rules if rule(d)), None)


def failed_over(d: Difference) -> bool:
    return d.step.has("controller start", "znode delete /controller")


def stored_fields(d: Difference) -> set[str]:
    return d.fields - d.kafka.sent.keys() - d.ours.sent.keys()


def only_one_more_epoch(d: Difference) -> bool:
    return all(d.extra(epoch) == 1 for epoch in EPOCHS) and stored_fields(d) <= {*EPOCHS, "controller_epoch"}


def requested(d: Difference) -> list[int]:
    """The target that the step gave the controller for this partition, if any."""
    for line in d.step.lines:
        for word in line.split():
            name, _, target = word.partition("=")
            if name == d.name and target:
                return d.before.origin if target == "cancel" else list(map(int, target.split(",")))
    return d.before.plan if failed_over(d) else []


def given_up(d: Difference) -> list[int]:
    """The new replicas of a running reassignment that the step's target no longer has."""
    return without(d.before.adding, requested(d)) if requested(d) else []


def entry_of_deleted_topic(d: Difference) -> bool:
    """We remove a deleted topic from the plan. Kafka keeps its entries until a failover."""
    deleted = d.ours.deleting or not d.ours.replicas
    return d.fields == {"plan"} and not d.ours.plan and deleted


def delete_while_moving(d: Difference) -> bool:
    """We abandon the reassignments of a topic that is being deleted. Kafka resumes them, and may wait for them."""
    topic = d.previous.of_topic(topic_of(d.name))
    was_moving = any(p.plan if d.protocol == "2.3" else p.moving for p in topic)
    resumes = failed_over(d) or d.step.has("broker start", "broker bounce")
    abandoned = d.ours.leader in (None, -1, d.before.leader) and d.ours.replicas in ([], d.before.replicas)
    return d.before.deleting and was_moving and resumes and abandoned


def last_in_sync_replica(d: Difference) -> bool:
    """We refuse a target that removes the last live in-sync replica. Kafka carries it out."""
    survivors = set(d.before.isr) & set(d.step.live) - set(given_up(d))
    removes_last = bool(set(given_up(d)) & set(d.before.isr)) and not survivors
    return removes_last and d.ours.replicas == d.before.replicas != d.kafka.replicas


def target_is_down(d: Difference) -> bool:
    """If the whole target is in the ISR but down, we keep the live leader and wait. Kafka removes it."""
    target = d.kafka.replicas
    down_but_in_isr = bool(target) and set(target) <= set(d.ours.isr) - set(d.step.live)
    we_wait = d.ours.leader == d.before.leader and d.ours.leader in d.step.live
    return down_but_in_isr and we_wait and d.kafka.leader == -1


def guard_keeps_old_replicas(d: Difference) -> bool:
    """If a target is in the ISR but down, our guard against lost disks waits for it. Kafka ends the reassignment."""
    target = set(d.kafka.replicas)
    down_but_in_isr = target <= set(d.ours.isr) and bool(target - set(d.step.live))
    kafka_ended = not d.kafka.moving and not d.kafka.plan
    our_target = d.ours.plan if d.protocol == "2.3" else without(d.ours.replicas, d.ours.removing)
    old_ones_stay = target < set(d.ours.replicas) == {*d.before.replicas, *target}
    we_wait = our_target == d.kafka.replicas and old_ones_stay and d.ours.leader == d.before.leader
    at_most_phase_a = d.ours.leader_epoch <= d.our_before.leader_epoch + 1
    return down_but_in_isr and kafka_ended and we_wait and at_most_phase_a


def hand_over(d: Difference) -> bool:
    """If a new target drops the leader, we elect another in-sync replica. Kafka leaves no leader."""
    handed_over = d.ours.leader in without(d.before.isr, given_up(d)) and d.kafka.leader == -1
    return d.before.leader in given_up(d) and handed_over and d.kafka.replicas == d.ours.replicas


def hand_over_at_end(d: Difference) -> bool:
    """If that target ends the reassignment at once, Kafka elects the same leader. Our election costs one more epoch."""
    extra = 2 if d.protocol == "2.6" else 1  # see extra_epoch
    same_end = not d.kafka.moving and d.kafka.placement == d.ours.placement
    return d.before.leader in given_up(d) and same_end and all(d.extra(epoch) == extra for epoch in EPOCHS)


def extra_epoch(d: Difference) -> bool:
    """Before 2.7, giving up a new replica costs us one more leader epoch."""
    return d.protocol == "2.6" and bool(given_up(d)) and only_one_more_epoch(d)


def unclean_election_ends_move(d: Difference) -> bool:
    """From 2.7, Kafka leaves a reassignment open after an unclean election of its only target. We end it."""
    elected_uncleanly = d.kafka.leader == d.ours.leader and d.kafka.leader not in d.before.isr
    ended = d.ours.replicas == d.ours.isr == d.kafka.isr == without(d.kafka.replicas, d.kafka.removing)
    return d.protocol == "3.9" and elected_uncleanly and d.kafka.moving and ended


def eleven_moves(d: Difference) -> bool:
    """Kafka resumes only some reassignments if exactly eleven are running. We resume all."""
    resumes = failed_over(d) or d.step.has("broker start", "broker bounce")
    counted = d.step if failed_over(d) else d.previous
    running = sum(p.moving for p in counted.partitions.values())
    return resumes and running == 11 and d.before.moving and only_one_more_epoch(d)


def stale_epoch(d: Difference) -> bool:
    """Kafka 2.3 sends an old state during a reassignment. We send the one in ZooKeeper."""
    current = {"leader_epoch": "current", "leader": d.ours.leader, "isr": d.ours.isr, "replicas": d.ours.replicas}
    kafka_stale = all(d.kafka.sent.get(key, {}).get("leader_epoch") == "stale" for key in d.fields)
    ours_current = all(current.items() <= d.ours.sent.get(key, {}).items() for key in d.fields)
    return kafka_stale and ours_current


def same_replicas(d: Difference) -> bool:
    """Kafka 2.3 drops an entry that changes nothing. We use a leader epoch for it, as later releases do."""
    return requested(d) == d.before.replicas and only_one_more_epoch(d)


def reorder(d: Difference) -> bool:
    """Kafka 2.3 lets a new order of the replicas wait until all are in sync. We end it at once."""
    reordered = sorted(requested(d)) == sorted(d.before.replicas)
    kafka_waits = d.kafka.plan == d.kafka.replicas and bool(without(d.kafka.plan, d.kafka.isr))
    return reordered and kafka_waits and not d.ours.plan and d.kafka.placement == d.ours.placement


def last_in_isr(d: Difference) -> bool:
    """If a whole ISR goes offline at once, Kafka 2.3 keeps the last member in hash order. We keep the highest."""
    offline = d.kafka.leader == d.ours.leader == -1
    keep_one = len(d.kafka.isr) == len(d.ours.isr) == 1 and {*d.kafka.isr, *d.ours.isr} <= set(d.before.isr)
    we_keep_highest = d.ours.isr > d.kafka.isr
    return offline and keep_one and we_keep_highest and stored_fields(d) == {"isr"}


def deletion_after_offline_move(d: Difference) -> bool:
    """If a reassignment ended while the last in-sync replica was down, the deletion costs us one more leader epoch."""
    if not d.step.has(f"topic delete {topic_of(d.name)}") or not only_one_more_epoch(d):
        return False
    outage = takewhile(lambda step: set(step.live).isdisjoint(d.before.isr), reversed(d.past))
    return any(step.partition(d.name).replicas != d.before.replicas for step in outage)


ALWAYS = [entry_of_deleted_topic, delete_while_moving, target_is_down, guard_keeps_old_replicas]
FROM_2_4 = [
    *ALWAYS,
    last_in_sync_replica,
    hand_over,
    hand_over_at_end,
    extra_epoch,
    unclean_election_ends_move,
    eleven_moves,
]
BEFORE_2_4 = [*ALWAYS, stale_epoch, same_replicas, reorder, last_in_isr, deletion_after_offline_move]
