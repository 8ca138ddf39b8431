// https://github.com/tulios/kafkajs/issues/453
//
// The client keeps the first address that it has learned for a broker's id, whatever later metadata says.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import kafkajs from 'kafkajs'
import { startCluster } from './fixture.mjs'

test('a producer follows a broker to its new address', async t => {
  const kafka = await startCluster(t, '--topic', 'orders:1:1')
  const { leader } = await kafka.call('partitions/orders/0')
  const { address } = kafka.brokers.find(broker => broker.id === leader)
  const brokers = kafka.bootstrap.filter(other => other !== address)
  const retry = { retries: 3 } // with the default, the old release gives up only after more than a minute
  const producer = new kafkajs.Kafka({ brokers, retry }).producer({ retry })
  await producer.connect()
  const send = value => producer.send({ topic: 'orders', messages: [{ value }] })
  await send('first')

  await kafka.call('faults', { op: 'change-address', broker: leader })

  await send('second').catch(error => assert.fail(`send after the move: ${error.message.replace(address, 'the old address')}`))
  await producer.disconnect()
})
