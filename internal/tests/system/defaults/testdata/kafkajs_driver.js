// Carries out the commands of ../doc.go with kafkajs, which has no assignment callback.
'use strict';
const readline = require('node:readline');
const { Kafka } = require('kafkajs');

globalThis.console = new console.Console(process.stderr); // kafkajs logs to the console

/** @param {string} line */
const say = (line) => process.stdout.write(`${line}\n`);
/** @param {string} servers */
const kafka = (servers) => new Kafka({ brokers: servers.split(',') });
const clients = new Map();

/** @type {Record<string, (name: string, ...args: string[]) => Promise<void>>} */
const commands = {
  async producer(name, servers) {
    clients.set(name, kafka(servers).producer());
    await clients.get(name).connect();
  },
  async write(name, topic, ...values) {
    for (const value of values) await clients.get(name).send({ topic, messages: [{ value }] });
  },
  async consumer(name, servers, groupId, topic) {
    const consumer = kafka(servers).consumer({ groupId });
    clients.set(name, consumer);
    await consumer.connect();
    await consumer.subscribe({ topics: [topic] });
    // This resolves only when the consumer has joined its group.
    consumer.run({ eachMessage: async ({ message }) => { say(`${name} read ${message.value}`); } });
  },
  async close(name) {
    await clients.get(name).disconnect();
    clients.delete(name);
  },
};

console.error('ready');
readline.createInterface({ input: process.stdin }).on('line', (line) => {
  const [name, command, ...args] = line.split(' ');
  commands[command](name, ...args).then(() => say(`${name} ok`), (error) => say(`${name} failed ${error}`));
});
