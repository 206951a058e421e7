// The cluster of the process, and the end of the process.

import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { describe, test } from 'node:test'

import { generateKey, shared } from 'seafoam'

import { cluster, first, freshName, LONG, local, program, seedOf } from './helpers.mjs'

test('all callers get one cluster, unless their settings contradict it', async (t) => {
  const config = local(freshName(), { keys: [generateKey()], tags: { a: '1', b: '2' } })
  await assert.rejects(shared({ listenPort: 70_000 }), { code: 'invalid_config' })
  const [one, ...others] = await Promise.all([
    shared(config),
    shared(),
    createRequire(import.meta.url)('seafoam').shared(),
  ])
  t.after(() => one.close())
  const port = one.get('listenPort')
  const fitting = [
    config,
    { tags: { b: '2', a: '1' } },
    { heartbeatMillis: '50', profile: 'fast', name: undefined },
  ]
  for (const listenPort of [port, `${port - 1}-${port}`]) fitting.push({ listenPort })
  for (const other of [...others, ...(await Promise.all(fitting.map(shared)))]) assert.equal(other, one)

  const refused = (settings, message) => assert.rejects(shared(settings), { code: 'invalid_config', message })
  await refused(
    { heartbeatMillis: 500 },
    /already runs with heartbeatMillis = "50", not "500"\. Give all settings/,
  )
  await refused({ keys: [generateKey()], logger: console }, /runs with other keys; another value of logger\./)
  await refused({ listenPrt: 1 }, /"listenPrt" is not a configuration key/)
  await refused('fast', /config = "fast" is refused/)

  await one.close()
  const next = await shared()
  t.after(() => next.close())
  assert.deepEqual([next.isClosed(), next.get('clusterName')], [false, config.clusterName])
})

test('a process contacts another one of the range', async (t) => {
  const [lower] = await cluster(t, 1, { listenPort: '9999-10030' }) // it ignores multicast
  const one = await shared({ clusterName: lower.get('clusterName'), logLevel: 'off' })
  t.after(() => one.close())
  await one.ready(2, { timeoutMillis: LONG })
})

describe('at the end of the process', { concurrency: true }, () => {
  for (const [way, exitCode] of Object.entries({ idle: 0, exit: 3 })) {
    test(`the shared cluster delivers its last message and leaves: ${way}`, async (t) => {
      const [one] = await cluster(t, 1, { suspicionFloorMillis: 5000 })
      const message = first(one.group('last'), 'the message', ({ type }) => type === 'message')
      const gone = first(one.events({ kinds: 'status' }), 'the end', ({ status }) =>
        ['left', 'dead'].includes(status),
      )
      const { code, err } = await program('shared.mjs', [way, ...seedOf(one)])
      assert.deepEqual([code, err], [exitCode, ''])
      assert.deepEqual([(await message).bytes.length, (await gone).status], [1 << 20, 'left'])
    })
  }

  for (const [call, warnings] of Object.entries({ nothing: 1, unref: 0, leave: 0 })) {
    test(`callbacks cause ${warnings} warnings after ${call}`, async () => {
      const { code, err } = await program('callbacks.mjs', [call])
      assert.deepEqual([code, err.split('Call cluster.ref()').length - 1], [0, warnings], err)
    })
  }
})
