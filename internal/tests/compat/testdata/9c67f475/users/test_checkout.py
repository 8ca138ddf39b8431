import pytest
from confluent_kafka import Producer


def send(kafka, partition, **settings):
    """Return the error of one order, or None."""
    errors = []
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "client.id": "checkout", **settings})
    producer.produce("orders", b"tea", partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0
    return errors[0]


@pytest.mark.kafka("orders:2:3")
def test_only_the_second_order_of_a_partition_is_refused(kafka):
    kafka.fail("Produce", "MESSAGE_TOO_LARGE", times=None, partition="orders-1", client_id="checkout", skip=1, name="big")
    assert send(kafka, 0) is None
    assert send(kafka, 1) is None
    assert len(kafka.missed_faults()) == 1
    assert send(kafka, 1).name() == "MSG_SIZE_TOO_LARGE"
    kafka.wait_for_hits("big")
    kafka.clear_request_faults()
    assert send(kafka, 1) is None
    assert kafka.hits("big") == 1
    assert kafka.missed_faults() == []


@pytest.mark.kafka("orders:1:2", settings={"replica.lag.time.max.ms": 600000})
def test_an_order_with_acks_1_is_lost(kafka):
    leader, follower = kafka.isr("orders", 0)
    kafka.pause(follower)
    assert send(kafka, 0, acks=1) is None
    assert kafka.lost_records() == []
    kafka.kill(leader)
    [loss] = kafka.lost_records()
    assert (loss.topic, loss.partition, loss.first_offset, loss.records) == ("orders", 0, 0, 1)
    assert (loss.acks, loss.client_id, loss.leader) == (1, "checkout", follower)
