// The library's threads leave signals to the application.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { test } from 'node:test'

import { cluster, until } from './helpers.mjs'

const statusOf = (thread) => readFileSync(`/proc/self/task/${thread}/status`, 'utf8')
const blocksSigterm = (status) =>
  (BigInt(`0x${/SigBlk:\s*(\w+)/.exec(status)[1]}`) >> BigInt(constants.signals.SIGTERM - 1)) % 2n === 1n

test('only the threads of the library block signals', { skip: process.platform !== 'linux' }, async (t) => {
  await cluster(t, 1, { adminAddress: '127.0.0.1:0' })
  const threads = () => readdirSync('/proc/self/task').map(statusOf)
  const own = () => threads().filter((status) => /^Name:\s*seafoam/.test(status))
  await until('they block', () => own().length > 1 && own().every(blocksSigterm))
  assert.equal(blocksSigterm(statusOf(process.pid)), false)
})
