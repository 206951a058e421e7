// A web service that keeps the files of a folder in an LRU cache. A PUT in one process evicts the file in all of them.
//
//   npm install --prefix examples/node --no-save lru-cache
//   export SEAFOAM_CLUSTER_NAME=shop
//   PORT=8080 node examples/node/lru_cache.mjs FOLDER     # and again with another PORT

import { readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'

import { LRUCache } from 'lru-cache'
import { shared } from 'seafoam'
import { Invalidator } from 'seafoam/caches'

const pathOf = (name) => join(process.argv[2], name)

// snippet
const cache = new LRUCache({ max: 1000, fetchMethod: (name) => readFile(pathOf(name)) })
const files = new Invalidator('files', {
  cluster: shared(),
  evict: (name) => cache.delete(name),
  clear: () => cache.clear(),
})

async function write(name, content) {
  await writeFile(pathOf(name), content)
  await files.invalidate(name) // in this process and in all others
}
// end

const server = createServer(async (request, response) => {
  const name = request.url.slice(1)
  try {
    if (!/^\w+$/.test(name)) return response.writeHead(404).end()
    if (request.method === 'PUT') await write(name, request)
    response.end(await cache.fetch(name))
  } catch (error) {
    // An eviction also aborts a fetch that is in progress, because its result may be stale.
    if (error.code !== 'ENOENT') console.error(error)
    response.writeHead(error.code === 'ENOENT' ? 404 : 503).end()
  }
})
await files.ready()
server.listen(Number(process.env.PORT ?? 8080), '127.0.0.1', () => {
  console.log(`listens at http://127.0.0.1:${server.address().port}`)
})
process.once('SIGTERM', () => server.close())
