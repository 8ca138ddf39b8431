"""Picks each step of a history at random, among those that Kafka's last snapshot allows."""

import random
from collections.abc import Callable, Iterable

from recording import PLAN, History, Partition, Step, compact, topic_of, without

BROKERS = [0, 1, 2, 3, 4]  # Kafka walks hash maps, and only for such ids is its order ascending, like ours.
STEPS = 50
UNCLEAN = "unclean.leader.election.enable"
KAFKA_STORAGE_ERROR = 56


def ids(brokers: Iterable[int]) -> str:
    return ",".join(map(str, brokers))


class Generator:
    """Each action returns its lines of the judge's script, or none if it is impossible now."""

    last: Step

    def __init__(self, history: History, play: Callable[[list[str]], Step]) -> None:
        self.random = random.Random(str(history))
        self.play = play
        self.protocol = history.protocol
        self.has_reassign_api = history.protocol != "2.3"
        self.leaders_write_isr = history.protocol != "3.9"

        # Any four seeds in a row have each variant once.
        self.may_kill_controller = history.seed % 4 == 1
        self.may_fail_dirs = history.seed % 4 == 2 and history.protocol != "2.3"
        self.scale = 3 if history.seed % 4 == 3 else 1  # Our controller has another path for over 16 reassignments.

        # What no snapshot shows.
        self.restore_controller = ""  # the line that ends a time without a controller
        self.shutting_down: set[int] = set()
        self.uninformed: set[int] = set()  # brokers that started without a controller
        self.failed_replicas: dict[int, list[str]] = {}
        self.unannounced: set[str] = set()
        self.unclean_default = self.chance(0.15)
        self.deleted_topics: list[str] = []
        self.free_names: list[str] = []
        self.topics_created = 0
        self.config_changes = 0
        self.dir_failures = 0

    def run(self) -> None:
        self.last = self.play(
            [
                f"set inter.broker.protocol.version={self.protocol}",
                f"set {UNCLEAN}={compact(self.unclean_default)}",
                "set delete.topic.enable=true",
                "set zookeeper.session.timeout.ms=15000",
                f"broker start {ids(BROKERS)}",
                "controller start",
            ]
        )
        self.step([line for _ in range(6) for line in self.create_topic()])
        for _ in range(STEPS):
            self.step(self.pick())
        self.heal()

    def step(self, lines: list[str]) -> None:
        if not lines:
            return
        self.last = self.play(lines)
        # On a healthy cluster, a deletion that has ended under Kafka must have ended under our controller too.
        if self.serving() == BROKERS and not self.failed_replicas:
            self.free_names = [topic for topic in self.deleted_topics if not self.last.of_topic(topic)]

    def pick(self) -> list[str]:
        weights: dict[Callable[[], list[str]], int] = {
            self.create_topic: 5,
            self.add_partition: 3,
            self.delete_topic: 4,
            self.stop_brokers: 9 + 12 * len(self.shutting_down),
            self.start_broker: 9 * (len(BROKERS) - len(self.last.live)),
            self.bounce_broker: 3,
            self.controlled_shutdown: 6,
            self.fail_dir: 12,
            self.expand_isrs: 22,
            self.shrink_isrs: 4,
            self.announce_isrs: 8,
            self.write_plan: 20 if self.has_reassign_api else 60,
            self.edit_plan: 3,
            self.withdraw_plan: 4,
            self.reassign_by_api: 6,
            self.elect_preferred: 5,
            self.elect_unclean: 2,
            self.toggle_topic_unclean: 2,
            self.toggle_default_unclean: 1,
            self.remove_controller: 4,
            self.fail_over: 4 if self.has_controller else 30,
        }
        while True:
            [action] = self.random.choices(list(weights), list(weights.values()))
            if lines := action():
                return lines

    def heal(self) -> None:
        """Ends every outage, so that the work that waited can finish."""
        if not self.has_controller:
            self.step(self.fail_over())
        for _ in without(BROKERS, self.last.live):
            self.step(self.start_broker())
        for broker in sorted({*self.shutting_down, *self.failed_replicas}):
            self.step(self.end_sessions("bounce", [broker]))
        self.step(self.expand_isrs(fully=True))
        self.step(self.announce_isrs())

    # The cluster, and random parts of it

    @property
    def has_controller(self) -> bool:
        return not self.restore_controller

    def serving(self) -> list[int]:
        return without(self.last.live, self.shutting_down)

    def topics(self) -> list[str]:
        return [topic for topic in self.last.topics if topic not in self.deleted_topics]

    def partitions(self) -> dict[str, Partition]:
        """Those that have had a leader, and are not being deleted."""
        return {name: p for name, p in self.last.partitions.items() if p.leader is not None and not p.deleting}

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def some[T](self, among: Iterable[T], most: int) -> list[T]:
        items = list(among)
        return self.random.sample(items, min(len(items), self.random.randint(1, most)))

    def replicas(self) -> list[int]:
        return self.random.sample(BROKERS, self.random.choice([1, 2, 2, 3, 3, 3]))

    def target(self, p: Partition) -> list[int]:
        new = self.some(without(BROKERS, p.replicas), 1)
        targets = [
            self.replicas(),
            self.replicas(),
            p.origin[1:] + new,
            new + p.origin[:-1],
            (p.origin + new)[:4],
            self.some(p.origin, 3),
        ]
        if not self.has_reassign_api:  # Kafka 2.3 keeps no order among five replicas.
            targets = [target for target in targets if len({*target, *p.replicas}) < 5]
        return self.random.choice(targets) or p.origin

    # Topics

    def create_topic(self) -> list[str]:
        if len(self.topics()) >= 8:
            return []
        self.topics_created += 1
        topic = f"t{self.topics_created}"
        if self.free_names and self.chance(0.7):
            topic = self.free_names.pop()
            self.deleted_topics.remove(topic)
        words = [f"{number}={ids(self.replicas())}" for number in range(self.scale * self.random.randint(2, 4))]
        newest_format = {"2.3": 1, "2.6": 2, "3.9": 3}[self.protocol]
        words.append(f"version={self.random.choice([1, newest_format])}")
        if self.chance(0.35):
            words.append(f"config={UNCLEAN}={compact(self.chance(0.7))}")
        return [f"topic create {topic} {' '.join(words)}"]

    def add_partition(self) -> list[str]:
        topic = self.random.choice(self.topics())
        number = sum(bool(p.replicas) for p in self.last.of_topic(topic))
        return [f"topic add {topic} {number}={ids(self.replicas())}"]

    def delete_topic(self) -> list[str]:
        if len(self.topics()) < 4:
            return []
        topic = self.random.choice(self.topics())
        self.deleted_topics.append(topic)
        return [f"topic delete {topic}"]

    # Brokers

    def stop_brokers(self) -> list[str]:
        brokers = self.some(self.last.live, self.random.choice([1, 1, 3]))
        if self.shutting_down and self.chance(0.7):
            brokers = [min(self.shutting_down)]
        return self.end_sessions(self.random.choice(["stop", "stop", "expire"]), brokers)

    def bounce_broker(self) -> list[str]:
        return self.end_sessions("bounce", self.some(self.last.live, 1))

    def end_sessions(self, how: str, brokers: list[int]) -> list[str]:
        if not without(self.last.live, brokers):  # The failure of all brokers differs on purpose.
            return []
        self.shutting_down.difference_update(brokers)
        if not self.has_controller:
            self.uninformed.update(brokers)
        repairs = []
        for broker in self.failed_replicas.keys() & brokers:
            del self.failed_replicas[broker]
            repairs.append(f"broker {broker} answer normally")
        return [*repairs, f"broker {how} {ids(brokers)}"]

    def start_broker(self) -> list[str]:
        broker = self.random.choice(without(BROKERS, self.last.live))
        if not self.has_controller:
            self.uninformed.add(broker)
        return [f"broker start {broker}"]

    def controlled_shutdown(self) -> list[str]:
        if not self.has_controller or len(self.serving()) < 2:
            return []
        broker = self.random.choice(self.last.live)
        self.shutting_down.add(broker)
        return [f"api controlled-shutdown {broker}"]

    def fail_dir(self) -> list[str]:
        # One broker at a time: after a failover, the order of two brokers' answers would decide the result.
        if not self.may_fail_dirs or self.failed_replicas:
            return []
        broker = self.random.choice(self.last.live)
        names = [name for name, p in self.partitions().items() if broker in p.replicas and self.chance(0.5)]
        if not names:
            return []
        self.failed_replicas[broker] = names
        self.dir_failures += 1
        errors = [
            f"broker {broker} answer {request} {name} error {KAFKA_STORAGE_ERROR}"
            for name in names
            for request in ("LeaderAndIsr", "StopReplica")
        ]
        event = compact({"version": 1, "broker": broker, "event": 1})
        return [*errors, f"znode create /log_dir_event_notification/log_dir_event_{self.dir_failures:010} {event}"]

    # Leaders

    def expand_isrs(self, fully: bool = False) -> list[str]:
        share = 1 if fully else self.random.choice([0.5, 0.8, 1, 1])
        announce = fully or self.chance(0.7)
        lines = []
        for name, p in self.partitions().items():
            fetching = BROKERS if self.chance(0.04) else self.serving()  # Rarely, the leader has missed a failure.
            joining = [broker for broker in without(p.replicas, p.isr) if broker in fetching and self.chance(share)]
            lines += self.change_isr(name, p.isr + joining, announce)
        return lines

    def shrink_isrs(self) -> list[str]:
        lagging = self.some(BROKERS, 1)
        announce = self.chance(0.6)
        lines = []
        for name, p in self.partitions().items():
            if self.chance(0.7):
                lines += self.change_isr(name, without(p.isr, lagging), announce)
        return lines

    def change_isr(self, name: str, isr: list[int], announce: bool) -> list[str]:
        p = self.last.partition(name)
        isr = [broker for broker in isr if name not in self.failed_replicas.get(broker, [])]
        leads = p.leader in self.last.live and p.leader in isr
        all_know_their_role = set(isr) <= set(p.replicas) - self.uninformed
        if isr == p.isr or not leads or not all_know_their_role:
            return []
        if not self.leaders_write_isr:
            return [f"api alter-partition {p.leader} {name} isr={ids(isr)} recovery=0"] if self.has_controller else []
        if announce:
            return [f"isr write {name} {ids(isr)}"]
        self.unannounced.add(name)
        return [f"isr write {name} {ids(isr)} unannounced"]

    def announce_isrs(self) -> list[str]:
        names = sorted(self.unannounced)
        self.unannounced.clear()
        return [f"isr notify {' '.join(names)}"] if names else []

    # Reassignments

    def new_plan(self) -> dict[str, list[int]]:
        chosen = self.some(self.partitions().items(), 10 if self.scale == 1 else 50)
        plan = {name: self.target(p) for name, p in chosen}
        being_deleted = [name for name, p in self.last.partitions.items() if p.deleting]
        if being_deleted and self.chance(0.3):
            plan[being_deleted[0]] = self.replicas()
        return plan

    def write_plan(self) -> list[str]:
        if PLAN in self.last.znodes and self.has_controller:  # Replacing a running plan differs on purpose.
            return []
        entries = [f"{name}={ids(target)}" for name, target in self.new_plan().items()]
        return [f"znode rmr {PLAN}", f"reassign znode {' '.join(entries)}"]

    def edit_plan(self) -> list[str]:
        running = {name: p.plan for name, p in self.partitions().items() if p.plan}
        if not running or not self.has_reassign_api:  # Before 2.4, an edit differs on purpose.
            return []
        entries = [
            {"topic": topic_of(name), "partition": int(name.rpartition("-")[2]), "replicas": target}
            for name, target in (running | self.new_plan()).items()
        ]
        return [f"znode put {PLAN} {compact({'version': 1, 'partitions': entries})}"]

    def withdraw_plan(self) -> list[str]:
        if self.has_controller or PLAN not in self.last.znodes:
            return []
        return [f"znode rmr {PLAN}"]

    def reassign_by_api(self) -> list[str]:
        if not self.has_controller or not self.has_reassign_api:
            return []
        moving = [(name, p) for name, p in self.partitions().items() if p.moving]
        resting = [(name, p) for name, p in self.partitions().items() if not p.moving]
        entries = []
        for name, p in self.some(moving, 3 if self.scale == 1 else 25) + self.some(resting, 3):
            cancel = p.moving and self.chance(0.5)
            entries.append(f"{name}={'cancel' if cancel else ids(self.target(p))}")
        return [f"api reassign {' '.join(entries)}"]

    # Elections

    def elect_preferred(self) -> list[str]:
        if "/admin/preferred_replica_election" in self.last.znodes:
            return []
        return [f"elect znode {' '.join(self.some(self.partitions(), 25 * self.scale))}"]

    def elect_unclean(self) -> list[str]:
        offline = [name for name, p in self.partitions().items() if p.leader == -1]
        if not offline or not self.has_controller or self.protocol == "2.3":
            return []
        return [f"api elect unclean {' '.join(self.some(offline, 3))}"]

    def toggle_topic_unclean(self) -> list[str]:
        offline = [topic_of(name) for name, p in self.partitions().items() if p.leader == -1]
        topic = self.random.choice(offline or self.topics())
        enabled = self.last.znodes[f"/config/topics/{topic}"]["config"].get(UNCLEAN) == "true"
        return self.configure(f"topics/{topic}", not enabled)

    def toggle_default_unclean(self) -> list[str]:
        self.unclean_default = not self.unclean_default
        return self.configure("brokers/<default>", self.unclean_default)

    def configure(self, entity: str, unclean: bool) -> list[str]:
        config = compact({"version": 1, "config": {UNCLEAN: compact(unclean)}})
        change = compact({"version": 2, "entity_path": entity})
        self.config_changes += 1
        return [
            f"znode put /config/{entity} {config}",
            f"znode create /config/changes/config_change_{self.config_changes:010} {change}",
            "wait 4s",  # Kafka reads settings outside the controller's queue, so a settle does not wait for them.
        ]

    # The controller

    def remove_controller(self) -> list[str]:
        if not self.has_controller:
            return []
        if self.may_kill_controller:
            self.may_kill_controller = False  # only once, since Kafka starts slowly
            self.restore_controller = "controller start"
            return ["controller kill"]
        self.restore_controller = "znode delete /controller"
        return ['znode set /controller {"version":1,"brokerid":555,"timestamp":"1"}']

    def fail_over(self) -> list[str]:
        line = self.restore_controller or "znode delete /controller"
        self.restore_controller = ""
        self.shutting_down.clear()
        self.uninformed.clear()
        return [line, "wait 1s"]
