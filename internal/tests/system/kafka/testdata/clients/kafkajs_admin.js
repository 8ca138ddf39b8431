// kafkajs: what an administrator does. See README.md. Usage: kafkajs_admin.js BOOTSTRAP
const assert = require('assert')
const k = require('kafkajs')

const name = 'kafkajs'
const kafka = new k.Kafka({ brokers: process.argv[2].split(','), connectionTimeout: 30000, logLevel: k.logLevel.NOTHING })
const admin = kafka.admin()

async function acls() {
  const acl = {
    resourceType: k.AclResourceTypes.TOPIC, resourceName: name, resourcePatternType: k.ResourcePatternTypes.LITERAL,
    principal: 'User:' + name, host: '*', operation: k.AclOperationTypes.READ, permissionType: k.AclPermissionTypes.ALLOW,
  }
  await admin.createAcls({ acl: [acl] })
  assert.equal((await admin.describeAcls(acl)).resources.length, 1)
  assert.equal((await admin.deleteAcls({ filters: [acl] })).filterResponses[0].matchingAcls.length, 1)
}

async function configs() {
  const topic = { type: k.ConfigResourceTypes.TOPIC, name }
  await admin.alterConfigs({ resources: [{ ...topic, configEntries: [{ name: 'retention.ms', value: '3600000' }] }] })
  const entries = (await admin.describeConfigs({ resources: [topic] })).resources[0].configEntries
  assert.equal(entries.length, 36)
  assert.equal(entries.find(e => e.configName === 'retention.ms').configValue, '3600000')
}

async function transaction() {
  const producer = kafka.producer({ transactionalId: name, idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  const open = await producer.transaction()
  await open.send({ topic: name, messages: [{ value: 'paid' }] })
  await open.commit()
  await producer.disconnect()
}

async function main() {
  await admin.connect()
  for (const step of [acls, configs, transaction]) {
    await step()
    console.log('ok', step.name)
  }
  await admin.disconnect()
}

main().catch(e => {
  console.error(e)
  process.exit(1)
})
