"""Carries out the commands of ../doc.go with aiokafka."""

import asyncio
import sys
from collections.abc import Coroutine

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition

clients: dict[str, AIOKafkaProducer | AIOKafkaConsumer] = {}


class SlowListener(ConsumerRebalanceListener):
    async def on_partitions_assigned(self, assigned: set[TopicPartition]) -> None:
        await asyncio.sleep(0.4)

    async def on_partitions_revoked(self, revoked: set[TopicPartition]) -> None:
        pass


async def poll(name: str, consumer: AIOKafkaConsumer) -> None:
    await consumer.start()  # it returns only when the consumer has joined its group
    async for record in consumer:
        print(name, "read", record.value.decode(), flush=True)


async def answer(name: str, command: str, *args: str) -> None:
    try:
        if command == "producer":
            clients[name] = AIOKafkaProducer(bootstrap_servers=args[0])
            await clients[name].start()
        elif command == "consumer":
            servers, group, topic = args
            clients[name] = AIOKafkaConsumer(bootstrap_servers=servers, group_id=group)
            clients[name].subscribe([topic], listener=SlowListener())
            start(poll(name, clients[name]))
        elif command == "close":
            await clients.pop(name).stop()
        else:
            for value in args[1:]:
                await clients[name].send_and_wait(args[0], value.encode())
        print(name, "ok", flush=True)
    except (Exception, asyncio.CancelledError) as error:
        print(name, "failed", repr(error), flush=True)


tasks: set[asyncio.Task[None]] = set()  # the event loop keeps only weak references


def start(work: Coroutine[None, None, None]) -> None:
    task = asyncio.create_task(work)
    tasks.add(task)
    task.add_done_callback(tasks.discard)


async def main() -> None:
    print("ready", file=sys.stderr)
    while line := await asyncio.to_thread(sys.stdin.readline):
        start(answer(*line.split()))


asyncio.run(main())
