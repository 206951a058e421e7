// Settings in a `process.env` that is a copy, as in Bun, Jest and worker threads.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'

import { Cluster, generateKey } from '../index.mjs'
import { until } from './helpers.mjs'

const ALONE = { listenIp: '127.0.0.1', listenPort: 0, multicastEnabled: false }

/** Starts a node with a changed copy of `process.env`. Returns its cluster name and the log of its start. */
async function startWith(variables, config = {}) {
  const original = process.env
  process.env = { ...original, ...variables }
  const lines = []
  const logger = (...line) => lines.push(JSON.stringify(line))
  const cluster = await Cluster.start({ ...ALONE, ...config, logger }).finally(() => {
    process.env = original
  })
  const name = cluster.get('clusterName')
  await until('the log', () => lines.join().includes('listens on')).finally(() => cluster.close())
  return { name, log: lines.join('\n') }
}

test('the copy applies, below the settings in code', async () => {
  const variables = { SEAFOAM_HEARTBEAT_MILLIS: 300, SEAFOAM_CLUSTER_NAME: 'shop' }
  const { name, log } = await startWith(variables)
  assert.equal(name, 'shop')
  assert.doesNotMatch(log, /ignored/)
  assert.equal((await startWith(variables, { clusterName: 'code' })).name, 'code')
  await assert.rejects(startWith({ ...variables, SEAFOAM_PROFILE: 'x' }), /SEAFOAM_PROFILE/)
})

test('a misspelled variable stops the start, and the error omits its value', async () => {
  const key = generateKey()
  for (const name of ['SEAFOAM_KEY', 'export seafoam_keys']) {
    await assert.rejects(
      startWith({ [name]: key }),
      ({ message }) => message.includes('Write SEAFOAM_KEYS') && !message.includes(key),
    )
  }
})

test('no error quotes a secret or a long input', async () => {
  const url = 'postgres://shop:hunter2@db/shop'
  const key = generateKey()
  const long = 'x'.repeat(1 << 20)
  for (const config of [
    url,
    long,
    { [url]: 1 },
    { [long]: 1 },
    { keysFile: key },
    { keys: [`${key},${key}`] },
    { keys: { first: key } },
    { initialHosts: [url] },
    { arbiter: { host: 'db', user: 'shop', password: 'hunter2' } },
    { tags: { [long]: `${long},` } },
  ]) {
    await assert.rejects(Cluster.start(config), ({ code, message }) => {
      assert.equal(code, 'invalid_config')
      assert.ok(message.length < 2000 && !message.includes('hunter2') && !message.includes(key), message)
      return true
    })
  }
})

test('a variable that the copy lacks stays set, with a warning', async (t) => {
  process.env.SEAFOAM_CLUSTER_NAME = 'shop'
  t.after(() => delete process.env.SEAFOAM_CLUSTER_NAME)
  assert.doesNotMatch((await startWith({})).log, /ignored/)
  const { name, log } = await startWith({ SEAFOAM_CLUSTER_NAME: undefined })
  assert.equal(name, 'shop')
  assert.match(log, /absence of SEAFOAM_CLUSTER_NAME/)
  assert.equal((await startWith({ SEAFOAM_CLUSTER_NAME: '' })).name, 'seafoam')
})

test('the variables of PostgreSQL apply too', async () => {
  const config = {
    clusterName: 'shop',
    arbiter: 'postgres://shop@/shop?host=/nonexistent',
    keys: [generateKey()],
  }
  await assert.rejects(startWith({ PGSSLMODE: 'wrong' }, config), /sslmode/i)
})

test('a worker thread has its own variables', async () => {
  const code = `const { parentPort, workerData } = require('node:worker_threads')
    require(workerData.path).Cluster.start(workerData.config).then((cluster) => {
      parentPort.postMessage(cluster.get('clusterName'))
      return cluster.close()
    })`
  const workerData = { path: fileURLToPath(new URL('..', import.meta.url)), config: ALONE }
  const env = { SEAFOAM_CLUSTER_NAME: 'worker' }
  assert.deepEqual(await once(new Worker(code, { eval: true, env, workerData }), 'message'), ['worker'])
})
