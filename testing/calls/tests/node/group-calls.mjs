// Calls for groups, subjects and maps.

import { briefly, call, careless } from './driver.mjs'
import { world } from './world.mjs'

const HANDLERS = [
  ...['message', 'request', 'state', 'merge', 'work', 'member', 'lagged'],
  ...['subjectMessage', 'subjectRequest', 'presence'],
]

function randomGroup({ node, cluster, random }) {
  const name = random.pick('plain', 'state')
  if (!node.groups.has(name)) node.groups.set(name, cluster.group(name, { sharesState: name === 'state' }))
  return node.groups.get(name)
}

function openMap(cluster) {
  return cluster.map('map', { timeoutMillis: 500, leaseMillis: 2000 })
}

async function readSome(stream, random, chanceToStop) {
  for await (const _ of stream) if (random.chance(chanceToStop)) break
}

call('leaveGroup', { weight: 1, bound: null }, (context) => {
  const group = randomGroup(context)
  if (context.random.chance(0.7)) context.node.groups.delete(group.name)
  return context.random.chance(0.5) ? group.leave() : group[Symbol.asyncDispose]()
})

call('serve', { weight: 3, lasts: true, bound: 'end of a loop' }, (context) => {
  const handle = () => careless(context).then(() => 'x')
  const handlers = Object.fromEntries(HANDLERS.map((name) => [name, handle]))
  const stopOnError = context.random.chance(0.2)
  return randomGroup(context).serve(handlers, { signal: context.signal, stopOnError })
})

call('readGroup', { weight: 0.5, lasts: true, bound: null }, async (context) => {
  const group = randomGroup(context)
  for await (const event of group) {
    if (event.id !== undefined && context.random.chance(0.9)) group.reply(event.id, '')
    if (context.random.chance(0.05)) break
  }
})

call('sendToGroup', { weight: 8 }, (context) => {
  const { random } = context
  const [group, to, wait] = [randomGroup(context), random.pick(...world.nodes).name, briefly(context)]
  const payload = Buffer.alloc(random.pick(0, 100, 100_000))
  return random.pick(
    () => group.post(payload),
    () => Promise.all([1, 2, 3].map(async () => group.publish(payload, wait))),
    () => group.publish(payload, { subject: 'news.1', ...wait }),
    () => group.send(to, payload, wait),
    () => group.request(to, payload, wait),
    () => group.requestSubject('news.1', payload, wait),
    () => readSome(group.ask(payload, { timeoutMillis: 200 }), random, 0.5),
    () => group.ready(2, wait),
  )()
})

call('useSubjects', { weight: 4 }, (context) => {
  const [group, wait] = [randomGroup(context), { signal: context.signal }]
  return context.random.pick(
    () => group.subscribe('news.*', wait),
    () => group.unsubscribe('news.*'),
    () => group.announce('room', 'key', 'value', wait),
    () => group.withdraw('room', 'key'),
    () => group.presence('room', wait),
    () => group.watchPresence('room'),
    () => group.unwatchPresence('room'),
  )()
})

call('shareKeys', { weight: 1 }, (context) => {
  const group = randomGroup(context)
  const keys = Array.from({ length: context.random.below(7) }, (_, number) => `key${number}`)
  if (group.name === 'plain') group.share(keys)
  else group.shareExclusively(keys)
})

call('useMap', { weight: 6 }, (context) => {
  const { cluster, random, signal } = context
  const [map, key] = [openMap(cluster), random.pick('a', 'b', 'c')]
  return random.pick(
    () => map.ready(briefly(context)),
    () => map.get(key, { signal }),
    () => map.set(key, '1', { signal }),
    () => map.add(key, 1, { signal }),
    () => map.delete(key, { signal }),
    () => map.touch(key, 1000, { signal }),
    () => map.scan('', { signal }),
    () => map.peek(key),
    () => map.entries(),
  )()
})

call('watchMap', { weight: 0.5, lasts: true }, ({ cluster, random, signal }) =>
  readSome(openMap(cluster).watch('', { signal }), random, 0.1),
)
