// Measures each bound once on a quiet node, so that no seed depends on chance for that.

import { setTimeout as sleep } from 'node:timers/promises'
import { observerGets } from './abandoned.mjs'
import { attempt, begin, calls, contextOf, MAX_DEPTH } from './driver.mjs'
import { LONG_LEASE_MILLIS, startNode } from './world.mjs'

const waitForMembers = {
  name: 'waitForMembers',
  bound: 'cancellation',
  run: ({ cluster, signal }) => cluster.ready(99, { timeoutMillis: Infinity, signal }),
}

async function quietContext(random) {
  const node = await startNode()
  await node.cluster.ready(2)
  return contextOf(node, random, MAX_DEPTH)
}

export async function measureBounds(random) {
  const context = await quietContext(random)
  const loops = ['readEvents', 'serve', 'watchMap'].map((name) => calls.get(name))
  const waits = [waitForMembers, waitForMembers, ...loops].map((each) => begin(each, context))
  await sleep(50)
  await waits[0].abort()
  await attempt(calls.get('close'), context)
  await Promise.all(waits.map((wait) => wait.ended))

  const second = await quietContext(random)
  for (const name of ['addCallback', 'addCallback', 'removeCallback', 'close']) {
    await attempt(calls.get(name), second)
  }
}

/** Is the control: keeps a lock, and delays a `close`. */
export async function commitFaults(random) {
  const context = await quietContext(random)
  const { cluster } = context
  await cluster.lock('leaked', () => observerGets('lock', 'leaked'), { leaseMillis: LONG_LEASE_MILLIS })
  const slowCluster = {
    close: () => sleep(2500).then(() => cluster.close()),
    isClosed: () => cluster.isClosed(),
  }
  await attempt(calls.get('close'), { ...context, cluster: slowCluster })
}
