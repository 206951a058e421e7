// A fixture with three real nodes. Run it with `node --test`.

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { Cluster } from 'seafoam'

for (const variable of Object.keys(process.env)) {
  if (variable.startsWith('SEAFOAM_')) process.env[variable] = ''
}

/** @param {import('node:test').TestContext} t */
async function startNodes(t) {
  const settings = { clusterName: randomUUID(), listenPort: 0, arbiter: 'in-process' }
  const nodes = []
  while (nodes.length < 3) {
    const node = await Cluster.start(settings)
    t.after(() => node.close())
    nodes.push(node)
  }
  await Promise.all(nodes.map((node) => node.ready(3)))
  return nodes
}

test('a lock has one holder', async (t) => {
  const [first, second] = await startNodes(t)
  await first.lock('migrate', async () => {
    assert.equal(await second.tryLock('migrate'), null)
  })
})
