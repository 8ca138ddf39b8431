"""Carries out the commands of ../doc.go with confluent-kafka, over librdkafka."""

import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer


def say(*words: str) -> None:
    os.write(1, (" ".join(words) + "\n").encode())  # in one piece, since threads share the output


def config(servers: str, settings: tuple[str, ...]) -> dict[str, str]:
    return {"bootstrap.servers": servers, **dict(setting.split("=") for setting in settings)}


class Writer:
    def __init__(self, servers: str, *settings: str) -> None:
        self.producer = Producer(config(servers, settings))

    def write(self, topic: str, *values: str) -> None:
        errors: list[KafkaError | None] = []
        for value in values:
            self.producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
            self.producer.flush()
            if error := errors.pop():
                raise KafkaException(error)

    def close(self) -> None:
        del self.producer


class Reader:
    def __init__(self, name: str, servers: str, group: str, topic: str, *settings: str) -> None:
        self.name, self.closing = name, False
        self.consumer = Consumer({"group.id": group, **config(servers, settings)})
        self.consumer.subscribe([topic], on_assign=lambda *_: time.sleep(0.4))
        self.polling = threading.Thread(target=self.poll)
        self.polling.start()

    def poll(self) -> None:
        while not self.closing:
            record = self.consumer.poll(0.2)
            if record is None:
                continue
            if record.error():
                print(self.name, record.error(), file=sys.stderr)
            else:
                say(self.name, "read", record.value().decode())
        self.consumer.close()

    def close(self) -> None:
        self.closing = True
        self.polling.join()


clients: dict[str, Writer | Reader] = {}


def answer(name: str, command: str, *args: str) -> None:
    try:
        if command == "producer":
            clients[name] = Writer(*args)
        elif command == "consumer":
            clients[name] = Reader(name, *args)
        elif command == "close":
            clients.pop(name).close()
        else:
            clients[name].write(*args)
        say(name, "ok")
    except Exception as error:
        say(name, "failed", repr(error))


print("ready", file=sys.stderr)
for line in sys.stdin:
    threading.Thread(target=answer, args=line.split()).start()
