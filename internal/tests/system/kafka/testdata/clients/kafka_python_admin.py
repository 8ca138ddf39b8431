"""kafka-python: what an administrator does. See README.md.

usage: kafka_python_admin.py BOOTSTRAP
"""
import sys

from kafka import KafkaProducer
from kafka.admin import (ACL, ACLOperation, ACLPermissionType, ConfigResource, ConfigResourceType, KafkaAdminClient, ResourcePattern,
                         ResourceType, ScramMechanism, UserScramCredentialUpsertion)

NAME = "kafka-python"
admin = KafkaAdminClient(bootstrap_servers=sys.argv[1])


def users():
    # kafka-python sends this to any node, and reports a broker's NOT_CONTROLLER, which
    # has no message, as success. A new client picks its node anew.
    for _ in range(50):
        client = KafkaAdminClient(bootstrap_servers=sys.argv[1])
        error = client.alter_user_scram_credentials([UserScramCredentialUpsertion(NAME, ScramMechanism.SCRAM_SHA_512, "secret", 4096)])[NAME]
        client.close()
        assert error is None, error
        user = admin.describe_user_scram_credentials([NAME])[NAME]
        if user["credential_infos"]:
            break
    assert [c["iterations"] for c in user["credential_infos"]] == [4096], user


def acls():
    acl = ACL("User:" + NAME, "*", ACLOperation.READ, ACLPermissionType.ALLOW, ResourcePattern(ResourceType.TOPIC, NAME))
    admin.create_acls([acl])
    assert len(admin.describe_acls(acl)[0]) == 1
    assert len(admin.delete_acls([acl])[0][1]) == 1


def configs():
    admin.alter_configs([ConfigResource(ConfigResourceType.TOPIC, NAME, {"retention.ms": "3600000"})])
    entries = admin.describe_configs([ConfigResource(ConfigResourceType.TOPIC, NAME)], config_filter="all")["topic"][NAME]
    assert len(entries) == 36 and entries["retention.ms"]["value"] == "3600000", entries


def transaction():
    producer = KafkaProducer(bootstrap_servers=sys.argv[1], transactional_id=NAME)
    producer.init_transactions()
    producer.begin_transaction()
    producer.send(NAME, b"paid").get(60)
    producer.commit_transaction()
    producer.close()


for step in (users, acls, configs, transaction):
    step()
    print("ok", step.__name__, flush=True)
admin.close()
