"""Runs operations with librdkafka. See ../process_test.go for the protocol."""
import gc
import json
import os
import sys
import threading
import time

import confluent_kafka as kafka
from confluent_kafka import admin


class Case:
    def __init__(self, request):
        self.limit = request["millis"] / 1000
        self.deadline = time.monotonic() + self.limit
        self.errors, self.failures, self.reauthenticated = [], [], False
        self.config = dict(request["config"], error_cb=self.errors.append, logger=self)
        self.next_user = self.config.pop("next.user", None)
        if token := self.config.pop("token", None):
            self.config["oauth_cb"] = lambda _: (token, time.time() + 3600)

    def log(self, level, form, facility, client, text):
        self.reauthenticated |= "-> REAUTH" in text
        if facility == "FAIL" and level > 10:  # error_cb may only learn that all brokers are down
            self.failures.append(kafka.KafkaError(kafka.KafkaError._TRANSPORT, text))

    def poll(self, client):
        """Serves callbacks and raises the first error, which librdkafka itself would retry."""
        event = client.poll(0.02)
        if self.errors:
            raise kafka.KafkaException(*self.failures, *self.errors)
        if time.monotonic() > self.deadline:
            raise TimeoutError()
        return event

    def send(self, producer, topic):
        reports = []
        producer.produce(topic, "hello", on_delivery=lambda error, _: reports.append(error))
        while not reports:
            self.poll(producer)
        if reports[0]:
            raise kafka.KafkaException(reports[0])

    def produce(self, operation, topic):
        self.config["enable.idempotence"] = operation == "produce-idempotent"
        if operation == "reauthenticate":
            self.config["debug"] = "broker"
        producer = kafka.Producer(self.config)
        self.send(producer, topic)
        if self.next_user:
            producer.set_sasl_credentials(self.next_user, self.next_user + "-pw")
        if operation == "reauthenticate":
            while not self.reauthenticated:
                self.send(producer, topic)
                producer.poll(0.1)
            self.send(producer, topic)
            if self.failures:
                raise kafka.KafkaException(*self.failures, *self.errors)

    def consume(self, topic, group=None):
        consumer = kafka.Consumer({**self.config, "group.id": group or "unused",
                                   "auto.offset.reset": "earliest", "enable.auto.commit": False})
        try:
            if group:
                consumer.subscribe([topic])
            else:
                consumer.assign([kafka.TopicPartition(topic, 0, 0)])
            while True:
                message = self.poll(consumer)
                if message is None:
                    continue
                if not message.error():
                    return message.value().decode()
                # The binding requires a group, and looks for its coordinator even if it is unused.
                if group or message.error().code() != kafka.KafkaError.GROUP_AUTHORIZATION_FAILED:
                    raise kafka.KafkaException(message.error())
        finally:
            consumer.close()

    def administer(self, operation, name="", *more):
        a = admin.AdminClient(self.config)

        def get(future):
            if isinstance(future, dict):
                (future,) = future.values()
            while not future.done():
                self.poll(a)
            return future.result()

        def topics():
            get(a.describe_cluster())  # list_topics would hide a failed connection until its time-out
            return list(a.list_topics(timeout=self.limit).topics)

        def groups():
            result = get(a.list_consumer_groups())
            if result.errors:
                raise kafka.KafkaException(*result.errors)
            return len(result.valid)

        def add_acl():
            host, right, kind, pattern, resource = more
            kind = kind.replace("CLUSTER", "BROKER")
            return get(a.create_acls([admin.AclBinding(kind, resource, pattern, name, host, right, operation)]))

        def matching():
            return admin.AclBindingFilter("TOPIC", name, "MATCH", None, None, "ANY", "ANY")

        def acls(future):
            return [f"{b.principal}@{b.host}/{b.name}" for b in get(future)]

        sha256 = admin.ScramMechanism.SCRAM_SHA_256
        return {
            "brokers": lambda: len(get(a.describe_cluster()).nodes),
            "topics": topics,
            "describe": lambda: [o.name for o in get(a.describe_topics(
                kafka.TopicCollection([name]), include_authorized_operations=True)).authorized_operations],
            "create": lambda: get(a.create_topics([admin.NewTopic(name, 1, 1)])),
            "delete": lambda: get(a.delete_topics([name])),
            "grow": lambda: get(a.create_partitions([admin.NewPartitions(name, 2)])),
            "config": lambda: get(a.describe_configs([admin.ConfigResource(name, more[0])]))[more[1]].value,
            "elect": lambda: get(a.elect_leaders(kafka.ElectionType.PREFERRED, [kafka.TopicPartition(name, 0)])),
            "groups": groups,
            "group": lambda: get(a.describe_consumer_groups([name])).group_id,
            "users": lambda: list(get(a.describe_user_scram_credentials())),
            "add-user": lambda: get(a.alter_user_scram_credentials([admin.UserScramCredentialUpsertion(
                name, admin.ScramCredentialInfo(sha256, int(more[0])), f"{name}-pw".encode())])),
            "delete-user": lambda: get(a.alter_user_scram_credentials([admin.UserScramCredentialDeletion(name, sha256)])),
            "ALLOW": add_acl,
            "DENY": add_acl,
            "acls": lambda: acls(a.describe_acls(matching())),
            "delete-acls": lambda: acls(a.delete_acls([matching()])),
        }[operation]()

    def run(self, operation, *words):
        if operation in ("produce", "produce-idempotent", "reauthenticate"):
            return self.produce(operation, *words)
        if operation == "consume":
            return self.consume(*words)
        return self.administer(operation, *words)


def answer(request):
    try:
        value = Case(request).run(*request["words"])
        if isinstance(value, list):
            value = " ".join(sorted(value))
        outcome = "ok" if value is None else f"ok {value}"
    except kafka.KafkaException as e:
        outcome = "; ".join(f"error {error.code()}: {error.name()} {error.str()}" for error in e.args)
    except Exception as e:
        outcome = f"error -1: {e!r}"
    with output:
        print(request["id"], outcome.replace("\n", " "), flush=True)
    gc.collect()


gc.disable()  # a collection in a callback could destroy a client on one of its own threads
gc.freeze()
output = threading.Lock()
for line in sys.stdin:
    threading.Thread(target=answer, args=(json.loads(line),)).start()
os._exit(0)
