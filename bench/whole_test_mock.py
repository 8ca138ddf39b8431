"""Times a whole test with confluent-kafka, on our cluster and on librdkafka's mock. whole-test.sh runs it."""

import ctypes
import statistics
import sys
import time
from contextlib import contextmanager
from importlib.metadata import files

from confluent_kafka import Consumer, KafkaException, Producer

from zkcontroller import Cluster

RECORDS = 100
LIBRDKAFKA = ctypes.CDLL(str(next(f for f in files("confluent-kafka") if f.name.startswith("librdkafka")).locate()))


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


def call(name, *args, returns=ctypes.c_void_p):
    function = LIBRDKAFKA["rd_kafka_" + name]
    function.restype = returns
    return function(*args)


@contextmanager
def tuned_mock():
    """The mock without its delay of a group's first rebalance, which only the C API can turn off."""
    no_message = (None, ctypes.c_size_t(0))
    producer = 0
    conf = ctypes.c_void_p(call("conf_new"))
    call("conf_set", conf, b"log_level", b"3", *no_message)
    owner = ctypes.c_void_p(call("new", producer, conf, *no_message))
    cluster = ctypes.c_void_p(call("mock_cluster_new", owner, 3))
    call("mock_group_initial_rebalance_delay_ms", cluster, 0)
    call("mock_topic_create", cluster, b"orders", 4, 3)
    yield call("mock_cluster_bootstraps", cluster, returns=ctypes.c_char_p).decode()
    call("mock_cluster_destroy", cluster)
    call("destroy", owner)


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
    millis = {ours: [], mock: [], tuned_mock: []}
    for i in range(rounds):
        for cluster in reversed(millis) if i % 2 else millis:
            millis[cluster].append(whole_test(cluster))
    for name, peer in ("librdkafka-mock", mock), ("mock-no-delay", tuned_mock):
        ratios = [a / b for a, b in zip(millis[ours], millis[peer], strict=True)]
        print("fixture", name, "confluent-kafka", *map(statistics.median, (millis[ours], millis[peer], ratios)))


main(int(sys.argv[1]))
