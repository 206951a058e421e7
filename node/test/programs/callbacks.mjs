// A program that has only callbacks, with a log.

import { startNode } from './start.mjs'

const cluster = await startNode({ logLevel: 'warn' })
cluster.on('dead', () => {})
await cluster[process.argv[2]]?.()
