"""https://github.com/confluentinc/librdkafka/pull/4616

A consumer that reads from a follower also sends ListOffsets there. Only the leader answers that request, so the
consumer repeats it forever.
"""

import pytest
from confluent_kafka import TopicPartition

LAST_RECORD = -2001  # librdkafka's RD_KAFKA_OFFSET_TAIL(1)


@pytest.mark.kafka("orders:1:3", args=["--racks", "rack1,rack2,rack3"])
def test_consumer_seeks_while_it_reads_from_a_follower(kafka, new_consumer, write, read):
    follower = min(set(kafka.isr("orders", 0)) - {kafka.leader("orders", 0)})
    write(b"first")
    write(b"second")
    consumer = new_consumer({"client.rack": f"rack{follower}"})
    assert [read(consumer), read(consumer)] == [b"first", b"second"]

    consumer.seek(TopicPartition("orders", 0, LAST_RECORD))
    assert read(consumer) == b"second"
