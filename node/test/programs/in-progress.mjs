// A call or a loop in progress keeps its group, map or keyring. Run with --expose-gc.

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster, generateKey } from '../../index.mjs'

const config = {
  clusterName: randomUUID(),
  listenPort: 0,
  multicastEnabled: false,
  logLevel: 'error',
  arbiter: 'none',
  keys: [generateKey()],
}
const server = await Cluster.start({ ...config, name: 'server' })
const client = await Cluster.start({ ...config, initialHosts: [server.localNode().address] })

async function collect() {
  for (let round = 0; round < 3; round += 1) {
    await sleep(5)
    globalThis.gc()
  }
}

const assertJoined = (name) => assert.throws(() => client.group(name), { code: 'conflict' })
const firstOf = async (events) => (await events.next()).value
const timeoutMillis = 20_000
const calls = {
  request: (group) => group.request('server', '', { timeoutMillis }),
  requestSubject: (group) => group.requestSubject('tea', '', { timeoutMillis }),
  ask: (group) => firstOf(group.ask('', { timeoutMillis })).then(({ bytes, error }) => error ?? bytes),
}

async function start(name) {
  const group = client.group(name)
  await group.ready(2)
  return { result: calls[name](group) }
}

for (const name of Object.keys(calls)) {
  const group = server.group(name)
  const respond = async () => {
    await collect()
    assertJoined(name)
    return 'ten'
  }
  group.serve({ request: respond, subjectRequest: respond })
  await group.subscribe('tea')
  console.log(name, String(await (await start(name)).result))
}

const ready = client.group('late').ready(2)
const change = (async () => {
  for await (const { entry } of client.map('prices').watch()) if (entry) return entry.key
})()
const report = client.keyring().report()
await collect()
assertJoined('late')
server.group('late').serve({})
await server.map('prices').set('tea', 'ten')
await ready
console.log(await change, (await report).length)
await Promise.all([client.close(), server.close()])
