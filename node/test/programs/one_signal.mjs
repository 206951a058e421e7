// Twelve calls that wait with one signal: Node warns of a leak where each adds a listener to it.

import { startNode } from './start.mjs'

const cluster = await startNode()
const stop = new AbortController()
const calls = Array.from({ length: 12 }, () => cluster.ready(2, { signal: stop.signal }))
setImmediate(() => stop.abort())
const ended = await Promise.allSettled(calls)
const aborted = ended.filter(({ reason }) => reason === stop.signal.reason)
console.log('aborted', aborted.length)
await cluster.close()
