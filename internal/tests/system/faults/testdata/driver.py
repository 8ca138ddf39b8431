"""Carries out the commands of ../doc.go with confluent-kafka."""

import sys

from confluent_kafka import Consumer, KafkaException, Producer


def name(error):
    return error.name() + "(fatal)" * error.fatal() + "(abortable)" * error.txn_requires_abort()


class Driver:
    def __init__(self):
        self.writer, self.reader, self.events = None, None, []

    def producer(self, servers, mode, transactional_id):
        config = {
            "once": {"retries": 0},
            "twice": {"retries": 1, "request.timeout.ms": 1000},
            "idempotent": {"enable.idempotence": True, "batch.num.messages": 1},
            "transactional": {"transactional.id": transactional_id},
        }[mode]
        self.writer = Producer({"bootstrap.servers": servers, **config})
        if mode == "transactional":
            self.writer.init_transactions()

    def send(self, topic, first, count):
        results = set()
        self.writer.list_topics(topic)  # or the first record waits for the next scan of topics
        for n in range(int(first), int(first) + int(count)):
            self.writer.produce(topic, "v" * 1000, str(n), 0, lambda e, _: results.add(name(e) if e else "ok"))
        self.writer.flush()
        return " ".join(sorted(results))

    def begin(self):
        self.writer.begin_transaction()

    def commit(self):
        self.writer.commit_transaction()

    def consumer(self, servers, topic):
        config = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "heartbeat.interval.ms": 200}
        self.reader = Consumer({"bootstrap.servers": servers, "group.id": topic, **config})

        def note(event):
            return lambda *_: self.events.append(event)

        self.reader.subscribe([topic], on_assign=note("assigned"), on_revoke=note("revoked"), on_lost=note("lost"))

    def await_(self, event):
        while event not in self.events:
            record = self.reader.poll(0.05)
            if record is not None:
                self.events.append(name(record.error()) if record.error() else "read-" + record.key().decode())
        end = self.events.index(event) + 1
        seen, self.events = self.events[:end], self.events[end:]
        return " ".join(seen)

    def close(self):
        if self.reader is not None:
            self.reader.close()
        self.__init__()


driver = Driver()
for line in sys.stdin:
    command, *arguments = line.split()
    try:
        answer = getattr(driver, command.replace("await", "await_"))(*arguments) or "ok"
    except (KafkaException, SystemError) as e:  # a fatal error during flush comes wrapped
        answer = name((e.__cause__ or e).args[0])
    print(answer, flush=True)
