// The garbage collector, and the event `unload` of Deno.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { outputOf } from './helpers.mjs'

test('a call or a loop in progress keeps its group, map or keyring', async () => {
  const output = await outputOf('in-progress.mjs', [], { flags: ['--expose-gc'] })
  assert.equal(output, 'request ten\nrequestSubject ten\nask ten\ntea 2\n')
})

test('after the event unload of Deno, no notification calls the addon', async () => {
  assert.equal(await outputOf('unload.mjs', []), 'silent\n')
})
