"""confluent-kafka (librdkafka): what an administrator does. It sends to the
controller much that Java's client sends to any node. See README.md.

usage: confluent_admin.py BOOTSTRAP
"""
import sys

from confluent_kafka import Producer
from confluent_kafka.admin import (AclBinding, AclBindingFilter, AclOperation, AclPermissionType, AdminClient, AlterConfigOpType, ConfigEntry,
                                   ConfigResource, ResourcePatternType,
                                   ResourceType, ScramCredentialInfo, ScramMechanism, UserScramCredentialDeletion, UserScramCredentialUpsertion)

PATIENCE = 60
bootstrap = {"bootstrap.servers": sys.argv[1]}


def check(condition, what):
    if not condition:
        raise AssertionError(what)


def one(futures):
    """The answer for the only thing asked for."""
    (future,) = futures.values()
    return future.result(PATIENCE)


def users(admin, name):
    one(admin.alter_user_scram_credentials([UserScramCredentialUpsertion(name, ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096), b"secret")]))
    told = one(admin.describe_user_scram_credentials([name]))
    check([c.iterations for c in told.scram_credential_infos] == [4096], told)
    one(admin.alter_user_scram_credentials([UserScramCredentialDeletion(name, ScramMechanism.SCRAM_SHA_512)]))


def acls(admin, name):
    args = (ResourceType.TOPIC, name, ResourcePatternType.LITERAL, "User:" + name, "*", AclOperation.READ, AclPermissionType.ALLOW)
    one(admin.create_acls([AclBinding(*args)]))
    check(len(admin.describe_acls(AclBindingFilter(*args)).result(PATIENCE)) == 1, "the ACL is not told")
    check(len(one(admin.delete_acls([AclBindingFilter(*args)]))) == 1, "the ACL is not deleted")


def configs(admin, name):
    change = ConfigEntry("retention.ms", "3600000", incremental_operation=AlterConfigOpType.SET)
    one(admin.incremental_alter_configs([ConfigResource(ResourceType.TOPIC, name, incremental_configs=[change])]))
    told = one(admin.describe_configs([ConfigResource(ResourceType.TOPIC, name)]))
    check(len(told) == 36 and told["retention.ms"].value == "3600000", f"{len(told)} entries")


def transaction(_, name):
    producer = Producer({**bootstrap, "transactional.id": name})
    producer.init_transactions(PATIENCE)
    producer.begin_transaction()
    producer.produce(name, "paid")
    producer.commit_transaction(PATIENCE)


client = AdminClient(bootstrap)
for step in (users, acls, configs, transaction):
    step(client, "confluent")
    print("ok", step.__name__, flush=True)
