// A chat without a server in the middle: a browser may connect to any of these processes, and all of them show the same
// lines. A new process gets the earlier lines from another one.
//
//   export SEAFOAM_CLUSTER_NAME=shop
//   PORT=8080 node examples/node/chat.mjs     # and again with another PORT

import { once } from 'node:events'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'

import { Cluster } from 'seafoam'

const page = `<!doctype html><meta charset="utf-8"><title>Chat</title>
<form><input autofocus aria-label="Your message"><button>Send</button></form><ol></ol>
<script>
  const [form, input, list] = ['form', 'input', 'ol'].map((name) => document.querySelector(name))
  form.onsubmit = (event) => {
    event.preventDefault()
    fetch('/say', { method: 'POST', body: input.value }).then(() => form.reset())
  }
  new EventSource('/lines').onmessage = ({ data }) => {
    list.appendChild(document.createElement('li')).textContent = JSON.parse(data)
  }
</script>`

const kept = 100
const browsers = new Set()
const lines = new Map() // the last lines by their ids, which begin with the time

function show([id, line]) {
  if (lines.has(id)) return
  lines.set(id, line)
  for (const old of [...lines.keys()].sort().slice(0, -kept)) lines.delete(old)
  for (const browser of browsers) browser.write(`data: ${JSON.stringify(line)}\n\n`)
}

const cluster = await Cluster.start() // configured by SEAFOAM_...
const chat = cluster.group('chat', { sharesState: true })
const served = chat.serve({
  message: (_, bytes) => show(JSON.parse(bytes)),
  state: () => JSON.stringify([...lines]),
  merge: (_, bytes) => JSON.parse(bytes).forEach(show),
})

async function say(line) {
  const entry = [`${Date.now()} ${cluster.localNode().name} ${lines.size}`, line]
  show(entry)
  await chat.publish(JSON.stringify(entry)) // every other process has received it
}

const server = createServer(async (request, response) => {
  if (request.method === 'POST' && request.url === '/say') {
    const length = Number(request.headers['content-length'] ?? Number.POSITIVE_INFINITY)
    if (length > 10_000) return response.writeHead(413, { connection: 'close' }).end('at most 10,000 bytes\n')
    await say(await text(request))
    response.writeHead(204).end()
  } else if (request.url === '/lines') {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
    for (const [, line] of [...lines].sort()) response.write(`data: ${JSON.stringify(line)}\n\n`)
    browsers.add(response)
    response.on('close', () => browsers.delete(response))
  } else {
    response.writeHead(200, { 'content-type': 'text/html' }).end(page)
  }
})
server.listen(Number(process.env.PORT ?? 8080), '127.0.0.1')
await once(server, 'listening')
console.log(`${cluster.localNode().address} answers at http://127.0.0.1:${server.address().port}`)

process.once('SIGTERM', () => {
  server.close()
  chat.leave() // `served` resolves when all that has arrived was handled
})
await served
server.closeAllConnections()
await cluster.leave()
await cluster.close()
