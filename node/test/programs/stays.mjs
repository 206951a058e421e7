// A program with callbacks alone that stays, by `ref`, until the end that it is told: `unref`, `close`, or
// the cluster closes itself, because a running node has its name. Unreferenced timers fire only because
// something else keeps the process.

import { startNode } from './start.mjs'

const way = process.argv[2]
const first = way === 'itself' ? await startNode({ name: 'twin' }) : undefined
const initialHosts = first && [first.localNode().address]
const cluster = await startNode({ name: 'twin', initialHosts })
cluster.on('closed', () => console.log('heard closed'))
cluster.ref().unref().ref().ref()

const ends = {
  unref: () => cluster.unref(),
  close: () => cluster.close(),
  itself: () => {},
}
setTimeout(async () => {
  await ends[way]()
  process.on('exit', () => console.log(`after ${way}`))
}, 100).unref()
