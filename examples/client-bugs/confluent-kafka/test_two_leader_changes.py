"""https://github.com/confluentinc/librdkafka/issues/4425

After a leader change, a consumer validates its position with OffsetForLeaderEpoch. If the leader changes again
meanwhile, the consumer repeats that request with the old epoch forever.
"""

import time

import pytest


@pytest.mark.kafka("orders:1:3")
def test_consumer_survives_two_leader_changes(kafka, new_consumer, write, read):
    consumer = new_consumer()
    write(b"first")
    assert read(consumer) == b"first"

    kafka.delay("OffsetForLeaderEpoch", 60)
    kafka.stop(kafka.leader("orders", 0))
    deadline = time.monotonic() + 30
    while sum("OffsetForLeaderEpoch" in event.message for event in kafka.timeline()) < 2:  # set, and hit
        assert time.monotonic() < deadline, "the consumer did not validate its position"
        consumer.poll(0.1)
    kafka.stop(kafka.leader("orders", 0))

    write(b"second")
    assert read(consumer) == b"second"
