// Clients of the workers of programs/socketio_server.cjs, which share one port.

import assert from 'node:assert/strict'
import { once } from 'node:events'

import { io as connect } from 'socket.io-client'

import { within } from './helpers.mjs'

/** Connects until `count` workers have one client each. Returns the clients, each with the `pid` of its worker. */
export async function clientOfEach(t, port, count) {
  const clients = new Map()
  const search = async () => {
    while (clients.size < count && !t.signal.aborted) {
      const client = connect(`http://127.0.0.1:${port}`, {
        transports: ['websocket'],
        forceNew: true,
        reconnection: false,
      })
      t.after(() => client.close())
      const [pid] = await Promise.race([once(client, 'pid'), once(client, 'connect_error').then(() => [])])
      if (pid === undefined || clients.has(pid)) client.close()
      else clients.set(pid, Object.assign(client, { pid }))
    }
    // The first round lets all workers send what waited, and the second one lets the clients read it.
    for (const client of [...clients.values(), ...clients.values()]) {
      while ((await client.emitWithAck('count')) !== count);
    }
  }
  await within(`clients of ${count} workers`, search())
  return [...clients.values()]
}

/** Resolves to the values of the next `count` events of this name. */
export function next(client, name, count = 1) {
  const values = []
  const arrived = new Promise((resolve) => {
    client.on(name, (value) => values.push(value) === count && resolve([...values]))
  })
  return within(`${count} events "${name}"`, arrived)
}

/** Sends texts through the first client, and checks that all clients receive them in order. */
export async function talk(clients) {
  const texts = Array.from({ length: 30 }, (_, index) => 'x'.repeat([10, 3000, 100_000][index % 3] + index))
  const heard = Promise.all(clients.map((client) => next(client, 'said', texts.length)))
  for (const text of texts) clients[0].emit('say', text)
  for (const each of await heard) assert.deepEqual(each, texts)
}
