// https://github.com/platformatic/kafka/issues/290
//
// A consumer looks its group's coordinator up only once. After the coordinator has moved, every commit fails.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Consumer } from '@platformatic/kafka'
import { startCluster } from './fixture.mjs'

// causes returns the innermost messages of the client's nested errors.
const causes = error => error.errors?.flatMap(causes) ?? [error.message]

test('a consumer commits after a rolling restart', async t => {
  const kafka = await startCluster(t, '--topic', 'orders:1:3')
  const consumer = new Consumer({ clientId: 'billing', groupId: 'billing', bootstrapBrokers: kafka.bootstrap })
  consumer.topics.track('orders')
  await consumer.joinGroup({})
  const commit = offset => consumer.commit({ offsets: [{ topic: 'orders', partition: 0, offset, leaderEpoch: -1 }] })
  await commit(0n)

  for (const { id } of kafka.brokers) {
    await kafka.call('faults', { op: 'restart', broker: id })
    await commit(BigInt(id)).catch(error => assert.fail(`commit after the restart of broker ${id}: ${causes(error).at(-1)}`))
  }
  await consumer.close()
})
