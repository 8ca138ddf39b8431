import re
from collections import Counter

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition


@pytest.fixture
def write(kafka):
    """A function that writes a record to orders-0, with a new producer that knows the current leader."""

    def write(value):
        producer, errors = Producer({"bootstrap.servers": kafka.bootstrap_servers, "log_level": 0}), []
        producer.produce("orders", value, partition=0, on_delivery=lambda error, _: errors.append(error))
        producer.flush(30)
        assert errors == [None]

    return write


@pytest.fixture
def new_consumer(kafka):
    """A function that returns a consumer at the start of orders-0, with the debug log that read looks at."""
    consumers = []

    def new_consumer(settings=None):
        config = {
            "bootstrap.servers": kafka.bootstrap_servers,
            "group.id": "billing",
            "enable.auto.commit": False,
            "debug": "broker,fetch,protocol",
        }
        consumers.append(Consumer(config | (settings or {})))
        consumers[-1].assign([TopicPartition("orders", 0, 0)])
        return consumers[-1]

    yield new_consumer
    for consumer in consumers:
        consumer.close()


@pytest.fixture
def read(capfd):
    """A function that returns a consumer's next value. If there is none, it names the error that was logged most."""

    def read(consumer):
        record = consumer.poll(15)
        if record is None:
            log = capfd.readouterr().err
            errors = Counter(re.findall(r"(?:Broker|Local): (?!Success)[\w ]+\w", log))
            error, times = errors.most_common(1)[0] if errors else ("an error", 0)
            versions = ", ".join(sorted(set(re.findall(r"Sent FetchRequest \((v\d+)", log)))) or "not at all"
            pytest.fail(f"no record for 15 s; the client logged {times} times: {error}; it sent Fetch {versions}")
        assert record.error() is None
        return record.value()

    return read
