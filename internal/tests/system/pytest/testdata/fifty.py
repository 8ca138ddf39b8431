import pytest
from confluent_kafka import Producer


@pytest.mark.parametrize("number", range(50))
@pytest.mark.kafka("orders:1:3")
def test_has_a_cluster_of_its_own(kafka, number):
    offsets = []
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers})
    producer.produce("orders", str(number), on_delivery=lambda _, record: offsets.append(record.offset()))
    assert producer.flush(120) == 0
    assert offsets == [0]
    kafka.kill(kafka.leader("orders", 0))
