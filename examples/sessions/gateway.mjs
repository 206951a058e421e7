// An HTTP gateway for the workers of worker.py: `node gateway.mjs PORT`.
//
//   POST /SESSION?turn=ID&words=N   adds a turn, and streams the response of the session's owner
//   GET /SESSION                    returns the turns of the nearest copy

import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

import { Cluster } from 'seafoam'

const TIMEOUT_MILLIS = 60_000
const RETRY_MILLIS = 100

const cluster = await Cluster.start()
const group = cluster.group('sessions', { reads: false }) // it only sends, and owns no session
await group.ready()

/** Streams the response of a worker to the client. */
async function forward(method, url, response, signal) {
  const session = url.pathname.slice(1)
  const turn = { turn: url.searchParams.get('turn') ?? '', words: Number(url.searchParams.get('words')) }
  const isRead = method === 'GET'
  // snippet route
  const [worker] = group.owners(session, 2, { nearestFirst: isRead })
  if (worker === undefined) throw new Error('there is no worker')
  const payload = JSON.stringify(isRead ? { session } : { session, ...turn })
  for await (const part of group.stream(worker, payload, { timeoutMillis: TIMEOUT_MILLIS, signal })) {
    if (!response.write(part)) await once(response, 'drain', { signal })
  }
  response.end()
  // end
}

/** Retries until the client has received a part. That is safe after any error, because a turn is idempotent. */
async function forwardWithRetries(method, url, response, signal) {
  for (const deadline = Date.now() + TIMEOUT_MILLIS; ; await sleep(RETRY_MILLIS, null, { signal })) {
    try {
      return await forward(method, url, response, signal)
    } catch (error) {
      if (response.headersSent || Date.now() > deadline) throw error
    }
  }
}

const server = createServer(async (request, response) => {
  const client = new AbortController()
  response.on('close', () => client.abort()) // a client that disconnects stops the worker's handler
  try {
    await forwardWithRetries(request.method, new URL(request.url, 'http://gateway'), response, client.signal)
  } catch (error) {
    if (response.headersSent)
      response.destroy() // a broken response must not look complete
    else response.writeHead(503).end(`${error.message}\n`)
  }
})
server.listen(Number(process.argv[2]), '127.0.0.1', () => console.log('ready', cluster.localNode().address))

await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')])
await new Promise((resolve) => server.close(resolve)) // waits for the open responses
await cluster.leave()
await cluster.close()
