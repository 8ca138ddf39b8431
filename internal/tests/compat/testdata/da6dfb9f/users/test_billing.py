import pytest
from confluent_kafka import Consumer, Producer


@pytest.mark.kafka("orders:1:3", racks=["a", "b", "c"])
def test_billing_commits_after_the_leader_has_moved(kafka):
    follower = next(broker for broker in kafka.isr("orders", 0) if broker != kafka.leader("orders", 0))
    kafka.move_leader("orders", 0, follower)
    assert kafka.leader("orders", 0) == follower
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers})
    producer.produce("orders", b"tea")
    assert producer.flush(60) == 0

    settings = {"group.id": "billing", "auto.offset.reset": "earliest"}
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, **settings})
    consumer.subscribe(["orders"])
    assert consumer.poll(60).value() == b"tea"
    kafka.wait_for_group("billing", members=1)
    consumer.close()
    kafka.wait_for_commit("billing", "orders", 0, 1)


@pytest.mark.kafka("orders:1:3")
def test_heal_ends_all_faults(kafka):
    kafka.kill(3)
    kafka.lose_answer("Produce", times=None)
    assert len(kafka.faults()) == 2
    kafka.heal()
    assert kafka.faults() == []
    kafka.wait_for_isr("orders", 0, [1, 2, 3])
