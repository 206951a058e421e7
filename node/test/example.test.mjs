// Programs of the examples that run until SIGTERM: they meet others, answer, and leave.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'

import { io as connect } from 'socket.io-client'

import { example, withPackages } from './examples.mjs'
import { first, freshName, manifest, slow, testWithNode, turns, within } from './helpers.mjs'

/** Starts a web service; resolves when it answers. */
async function service(t, file, name, ...more) {
  const started = example(t, file, name, ...more)
  const [line] = await within(`the service ${name}`, once(started.lines, 'line'))
  const [, address, url] = line.match(/^(\S+) answers at (http:\S+)$/)
  return { ...started, address, url }
}

/** Stops a program, which must exit with code 0. */
async function stop(program, signal = 'SIGTERM') {
  program.stop(signal)
  assert.deepEqual(await within('the end of a program', program.exit), [0, null], program.errors())
}

const members = async ({ url }) => {
  const all = await (await fetch(`${url}/members`)).json()
  return Object.fromEntries(all.map(({ name, status }) => [name, status]))
}

/** Asks until it is so. */
async function until(isSo) {
  while (!(await isSo())) await turns(20)
}

const untilMembers = (service, expected) =>
  until(async () => isDeepStrictEqual(await members(service), expected))

slow('two services list their members, forward messages, and end at SIGTERM', async (t) => {
  const group = freshName()
  const ada = await service(t, 'members_http.mjs', 'ada', group)
  const grace = await service(t, 'members_http.mjs', 'grace', group, ada.address)
  const both = { ada: 'alive', grace: 'alive' }
  await within('both members', Promise.all([untilMembers(ada, both), untilMembers(grace, both)]))

  const metrics = await (await fetch(`${ada.url}/metrics`)).text()
  const names = manifest.stats.map(({ name }) => `seafoam_${name}`)
  assert.deepEqual(metrics.match(/^\S+(?= \d+$)/gm), names)
  // Whoever was held up is suspected for a moment.
  const alive = async () =>
    /^seafoam_members_alive 2$/m.test(await (await fetch(`${ada.url}/metrics`)).text())
  await within('both alive', until(alive))

  const stream = await fetch(`${grace.url}/events`)
  const lines = createInterface(Readable.fromWeb(stream.body))[Symbol.asyncIterator]()
  const next = async () => JSON.parse((await within('a line', lines.next())).value)
  /** Reads up to this line: those of suspicions may come before. */
  const heard = (line) => until(async () => isDeepStrictEqual(await next(), line))
  assert.deepEqual([await next(), await next()].map(({ name }) => name).sort(), ['ada', 'grace'])

  const say = (body) => fetch(`${ada.url}/say`, { method: 'POST', body })
  assert.equal((await say('hello')).status, 202)
  await heard({ from: 'ada', says: 'hello' })
  const refused = await say('x'.repeat(300))
  assert.deepEqual([refused.status, (await refused.json()).code], [400, 'payload_too_large'])
  assert.equal((await say('x'.repeat(2000))).status, 413)
  assert.equal((await fetch(`${ada.url}/nonsense`)).status, 404)

  await stop(ada)
  await heard({ name: 'ada', status: 'left' })
  await within('that ada left', untilMembers(grace, { ada: 'left', grace: 'alive' }))

  await stop(grace) // while somebody reads its events: the stream ends
  for await (const line of lines) assert.match(line, /"name":"grace"/)
  assert.deepEqual([ada.errors(), grace.errors()], ['', ''])
})

for (const signal of ['SIGTERM', 'SIGINT']) {
  testWithNode(
    `the first program of the documentation leaves at ${signal}, and ends without errors`,
    async (one, t) => {
      const { name, address } = one.localNode()
      const statuses = one.events({ kinds: ['status'] })
      const hello = first(one.events({ kinds: ['broadcast'] }), 'its broadcast', () => true)
      const program = example(t, 'until_sigterm.mjs', 'ada', one.get('clusterName'), address)
      const heard = once(program.lines, 'line')
      assert.equal((await hello).bytes.toString(), 'hello')
      one.broadcast('good day')
      const [line] = await within('a line', heard)
      assert.ok([`${address} unknown alive`, `${name} good day`].includes(line), line)
      await stop(program, signal)
      // Where it was held up it is suspected first.
      const gone = await first(statuses, 'the end of ada', ({ status }) => ['left', 'dead'].includes(status))
      assert.deepEqual([gone.node.name, gone.status, program.errors()], ['ada', 'left', ''])
    },
  )
}

slow('the processes of the chat show the same lines, and a new one the earlier ones', async (t) => {
  const group = freshName()
  const start = async (name, initialHosts) => {
    const started = await service(t, 'chat.mjs', name, group, initialHosts)
    const response = await fetch(`${started.url}/lines`)
    const shown = first(response.body, 'the line', (chunk) =>
      `${Buffer.from(chunk)}`.includes('"<b>hello</b>"'),
    )
    return { ...started, shown }
  }
  const ada = await start('ada')
  const grace = await start('grace', ada.address)
  const said = await fetch(`${ada.url}/say`, { method: 'POST', body: '<b>hello</b>' })
  assert.equal(said.status, 204)
  const late = await start('late', ada.address)
  await Promise.all([ada, grace, late].map(({ shown }) => shown))
  await stop(ada)
})

slow('clients of two Socket.IO servers are in the same room', async (t) => {
  const [folder, group] = [withPackages(t), freshName()]
  const start = async (name, initialHosts) => {
    const started = await service(t, 'socketio_chat.mjs', name, group, initialHosts, folder)
    const client = connect(started.url, { transports: ['websocket'] })
    t.after(() => client.close())
    await within('the connection', once(client, 'connect'))
    client.emit('join', 'lobby')
    return { ...started, client }
  }
  const ada = await start('ada')
  const grace = await start('grace', ada.address)
  const count = () => ada.client.emitWithAck('count', 'lobby')
  await within(
    'both clients',
    until(async () => (await count()) === 2),
  )

  // Lengths that are sent in different ways must not overtake each other.
  const lengths = Array.from({ length: 60 }, (_, index) => [10, 3000, 100_000][index % 3] + index)
  const heard = new Promise((resolve) => {
    const all = []
    grace.client.on('said', (text) => all.push(text.length) === lengths.length && resolve(all))
  })
  for (const length of lengths) ada.client.emit('say', 'lobby', 'x'.repeat(length))
  assert.deepEqual(await within('all messages', heard), lengths)

  await stop(grace)
  assert.equal(await within('the answer of the rest', count()), 1)
  await stop(ada)
  assert.deepEqual([ada.errors(), grace.errors()], ['', ''])
})

slow('each cluster has its logger', async (t) => {
  const path = fileURLToPath(new URL('../../examples/node/loggers.mjs', import.meta.url))
  const child = spawn(process.execPath, [path], { env: { ...process.env, SEAFOAM_LOG_LEVEL: 'info' } })
  t.after(() => child.kill('SIGKILL'))
  let text = ''
  child.stdout.setEncoding('utf8').on('data', (more) => {
    text += more
  })
  assert.deepEqual(await within('the end', once(child, 'close')), [0, null])
  assert.match(text, /^info shop\/a: a: listens on /m)
  assert.match(text, /^b: listens on .* \{ cluster: 'stock', node: 'b' \}$/m)
})
