// The integrations pass on the error for a missing cluster name, before their first message.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { program } from './helpers.mjs'

for (const use of ['adapter', 'emitter', 'invalidator', 'store']) {
  test(`a program with the ${use} fails without a cluster name`, async () => {
    const { code, err } = await program('unnamed.mjs', [use])
    assert.equal(code, 1)
    assert.match(err, /SEAFOAM_CLUSTER_NAME\) is not set/)
  })
}
