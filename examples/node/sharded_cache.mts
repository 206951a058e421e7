// One shard of a cache. Start several, and type `get KEY` or `invalidate KEY`.

import { createInterface } from 'node:readline'

import { Cluster } from 'seafoam'

const shard = { role: 'cache' } // members without this tag own no keys
const entries = new Map<string, number>()

/** Stands in for a database. */
function load(key: string): number {
  console.log('loading', key)
  return Math.floor(Date.now() / 1000)
}

function get(cluster: Cluster, key: string): string {
  // Ask for each request. A ring that the application does not copy cannot drift.
  const owner = cluster.owner(key, shard)
  if (owner?.name !== cluster.localNode().name) return `${key} belongs to ${owner?.name ?? 'nobody'}`
  if (!entries.has(key)) entries.set(key, load(key))
  return `${key} = ${entries.get(key)}`
}

function execute(cluster: Cluster, line: string): void {
  const [command, key] = line.trim().split(/\s+/)
  try {
    if (key && command === 'get') {
      console.log(get(cluster, key))
    } else if (key && command === 'invalidate') {
      entries.delete(key) // the sender does not receive its own broadcast
      cluster.broadcast(key) // to all shards, because a former owner can get the key back
    } else {
      console.error('type `get KEY` or `invalidate KEY`')
    }
  } catch (error) {
    console.error(String(error))
  }
}

async function serve(signal: AbortSignal): Promise<void> {
  // It also reads SEAFOAM_..., and leaves at the end.
  await using cluster = await Cluster.start({ tags: shard })
  const events = cluster.events({ initial: true, signal })
  await cluster.ready({ signal }) // until then, no key has an owner
  createInterface(process.stdin).on('line', (line) => execute(cluster, line))
  for await (const event of events) {
    switch (event.type) {
      case 'status':
        console.log(event.node.name, 'is', event.status)
        break
      case 'broadcast':
        entries.delete(event.bytes.toString())
        console.log('dropped', event.bytes.toString())
        break
      case 'lagged': // invalidations were lost, so any entry can be stale
        entries.clear()
        console.log('cleared')
        break
      case 'closed': // by itself, such as for a duplicate name
        if (event.error) throw new Error(event.error)
    }
  }
}

const stop = new AbortController()
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => stop.abort())
try {
  await serve(stop.signal)
} catch (error) {
  if (error !== stop.signal.reason) {
    console.error(String(error))
    process.exitCode = 1
  }
}
process.stdin.destroy()
