// The garbage collector, and the differences of Bun and Deno.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { outputOf } from './helpers.mjs'

const inOtherRuntime = (name) => outputOf('other-runtimes.mjs', [name])

test('a call or a loop in progress keeps its group, map or keyring', async () => {
  const output = await outputOf('in-progress.mjs', [], { flags: ['--expose-gc'] })
  assert.equal(output, 'request ten\nrequestSubject ten\nask ten\ntea 2\n')
})

test('without positions of functions, leave and resign do not wait for the loop that awaits them', async () => {
  assert.equal(await inOtherRuntime('named'), 'left\n')
})

test('without positions of functions, leave waits for a loop in another function of the same name', async () => {
  assert.equal(await inOtherRuntime('sameName'), 'the work has ended\n')
})

test('without positions of functions, leave in the loop of an unnamed function logs the remedy', async () => {
  assert.match(await inOtherRuntime('unnamed'), /move the loop into a named function/)
})

test('after the event unload of Deno, no notification calls the addon', async () => {
  assert.equal(await inOtherRuntime('unload'), 'silent\n')
})
