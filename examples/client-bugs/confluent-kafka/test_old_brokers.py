"""https://github.com/confluentinc/librdkafka/issues/4870

The consumer sends version 12 of Fetch to brokers that do not offer it, and they close the connection.
"""

import pytest


@pytest.mark.kafka("orders:1:3", profile="2.6")
def test_consumer_reads_from_old_brokers(new_consumer, write, read):
    write(b"first")
    consumer = new_consumer()
    assert read(consumer) == b"first"
