"""Times a whole test with confluent-kafka, on our cluster and on librdkafka's mock. whole-test.sh runs it."""

import statistics
import sys
import time
from contextlib import contextmanager

from confluent_kafka import Consumer, KafkaException, Producer

from zkcontroller import Cluster

RECORDS = 100


@contextmanager
def ours():
    with Cluster("orders:4:3") as cluster:  # the mock gives every topic four partitions
        yield cluster.bootstrap_servers


@contextmanager
def mock():
    owner = Producer({"test.mock.num.brokers": 3, "log_level": 3})
    brokers = owner.list_topics("orders", timeout=30).brokers.values()  # creates the topic
    yield ",".join(f"{broker.host}:{broker.port}" for broker in brokers)
    owner.close()


def whole_test(cluster):
    """Return the milliseconds from the start of the cluster until it has stopped."""
    began = time.perf_counter()
    with cluster() as servers:
        producer = Producer({"bootstrap.servers": servers})
        for _ in range(RECORDS):
            producer.produce("orders", b"x" * 1024)
        if producer.flush(30):
            sys.exit(f"{cluster.__name__}: the records were not written within 30 seconds")
        producer.close()

        consumer = Consumer({"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": "earliest"})
        consumer.subscribe(["orders"])
        for _ in range(RECORDS):
            record = consumer.poll(30)
            if record is None:
                sys.exit(f"{cluster.__name__}: no record was read for 30 seconds")
            if record.error():
                raise KafkaException(record.error())
        consumer.commit(asynchronous=False)
        consumer.close()
    return (time.perf_counter() - began) * 1000


def main(rounds):
    millis = {ours: [], mock: []}
    for i in range(rounds):
        for cluster in (mock, ours) if i % 2 else (ours, mock):
            millis[cluster].append(whole_test(cluster))
    ratios = [a / b for a, b in zip(millis[ours], millis[mock])]
    print(*map(statistics.median, (millis[ours], millis[mock], ratios)))


main(int(sys.argv[1]))
