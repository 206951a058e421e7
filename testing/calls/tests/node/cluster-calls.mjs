// Calls for the life of a node, its members, and its events.

import { attempt, briefly, call, calls, careless, contextOf } from './driver.mjs'
import { stopwatch, timed, violation } from './report.mjs'
import { CarelessError, startNode, world } from './world.mjs'

// Replaces a node that has left or closed, so that most calls meet a running one.
call('replace', { weight: 8, nests: false, bound: null }, async ({ node, random }) => {
  if (!node.isEnding || node.isReplaced) return
  node.isReplaced = true
  world.checks.push(attempt(calls.get('close'), contextOf(node, random, 1)))
  const successor = await startNode()
  world.nodes[world.nodes.indexOf(node)] = successor
})

call('leave', { weight: 0.5 }, ({ node, cluster, random, signal }) => {
  node.isEnding = true
  const timeoutMillis = random.pick(0, 100, 5000, 5000)
  return timed('leave', node.name, () => cluster.leave({ timeoutMillis, signal }))
})

call('close', { weight: 0.3, bound: null }, async ({ node, cluster }) => {
  node.isEnding = true
  await timed(node.hasCallbacks ? 'close with callbacks' : 'close', node.name, () => cluster.close())
  if (!cluster.isClosed()) violation('open after close', node.name)
})

call('abortStart', { weight: 0.7, nests: false, bound: null }, async ({ random }) => {
  const controller = new AbortController()
  const starting = startNode({}, controller.signal)
  random.pick(queueMicrotask, setImmediate, setTimeout)(() => controller.abort())
  const node = await starting
  try {
    await careless(contextOf(node, random, 1))
  } finally {
    await node.cluster[Symbol.asyncDispose]()
  }
})

call('ready', { weight: 2 }, (context) =>
  context.cluster.ready({ minMembers: context.random.pick(undefined, 2, 99), ...briefly(context) }),
)

call('readState', { weight: 3 }, ({ cluster, random }) => {
  const names = ['localNode', 'allNodes', 'stats', 'leader', 'isLeader', 'validity', 'maps', 'ref', 'unref']
  cluster[random.pick(...names)]()
})

call('changeTags', { weight: 3 }, ({ cluster, random }) => {
  const text = `${random.below(1)}`
  random.pick(
    () => cluster.setTag('tag', text),
    () => cluster.removeTag('tag'),
    () => cluster.setTags({ other: text }),
    () => cluster.setMeta(text),
  )()
})

call('broadcast', { weight: 5 }, (context) => {
  const { cluster, random } = context
  if (random.chance(0.3)) return cluster.broadcastWithReceipt('x', briefly(context))
  return cluster.broadcast('x'.repeat(random.pick(0, 10, 10, 300)))
})

call('send', { weight: 2 }, ({ cluster, random, signal }) => {
  const to = random.pick(...world.nodes).name
  return random.chance(0.7) ? cluster.send(to, 'x', { signal }) : cluster.pingNode(to, { signal })
})

function randomKinds(random) {
  return random.pick(undefined, ['status'], ['node'], ['broadcast'], ['message', 'lagged'])
}

call('addCallback', { weight: 3 }, ({ node, cluster, random }) => {
  let isRemoved = false
  const inner = contextOf(node, random, 1)
  const listener = () => {
    if (isRemoved) violation('callback after its removal', node.name)
    if (inner.random.chance(0.1)) remove()
    if (inner.random.chance(0.1)) throw new CarelessError('a careless failure')
    return careless(inner)
  }
  node.hasCallbacks = true
  const type = random.pick(null, null, 'alive', 'broadcast', 'closed')
  const handle = type
    ? cluster[random.pick('on', 'once')](type, listener)
    : cluster.onEvent(listener, { kinds: randomKinds(random), initial: random.chance(0.5) })
  const remove = () => {
    const report = stopwatch('removal', type ? 'off' : 'remove')
    if (type) cluster.off(type, listener)
    else handle.remove()
    report()
    isRemoved = true
  }
  node.removers.push(remove)
})

call('removeCallback', { weight: 2 }, ({ node }) => {
  const remove = node.removers.shift()
  remove?.()
  remove?.()
})

call('readEvents', { weight: 1, lasts: true, bound: 'end of a loop' }, async (context) => {
  const { cluster, random, signal } = context
  const [kinds, capacity, initial] = [randomKinds(random), random.pick(undefined, 1), random.chance(0.5)]
  for await (const _ of cluster.events({ kinds, capacity, initial, signal })) {
    await careless(context)
    if (random.chance(0.05)) break
  }
})

call('dropHandles', { weight: 1.5, bound: null }, async ({ node, cluster, random }) => {
  node.groups.delete(random.pick('plain', 'state', 'none'))
  const events = cluster.events({ kinds: randomKinds(random), initial: true })
  if (random.chance(0.5)) await Promise.all([events.next(), events.next(), events.return(), events.return()])
  if (random.chance(0.3)) globalThis.gc()
})
