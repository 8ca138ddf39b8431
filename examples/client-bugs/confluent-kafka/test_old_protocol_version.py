"""https://github.com/confluentinc/librdkafka/pull/4806

With an inter.broker.protocol.version below 2.8, topics have no ids. The consumer fetches by id all the same.
"""

import pytest


@pytest.mark.kafka("orders:1:3", settings={"inter.broker.protocol.version": "2.6"})
def test_consumer_reads_topics_without_ids(new_consumer, write, read):
    write(b"first")
    consumer = new_consumer()
    assert read(consumer) == b"first"
