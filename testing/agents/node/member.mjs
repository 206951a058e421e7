// The role `member`: a node that reports when it leads.

import { createConnection } from 'node:net'
import { createInterface } from 'node:readline'

import { Cluster } from '../../../node/index.mjs'
import { load } from './load.mjs'
import { now, report } from './output.mjs'

const SAMPLE_MILLIS = 5
const GAP_NANOS = 1_000_000_000n // a longer gap between samples is a pause
const TICK_NANOS = 20_000_000n // interval between writes, and between calls of leader()

const cluster = await Cluster.start()
const { name, generation } = cluster.localNode()
report('started', { at: now(), node: name, generation })

const register = process.env.LAB_REGISTER ? createConnection(process.env.LAB_REGISTER) : null
register?.unref()
const write = (how, term) => register?.write(`${how} ${name} ${term}\n`)

let last = { term: 0, after: now() } // the previous sample
let ticked = 0n

function ask() {
  const before = now()
  const term = (cluster.isLeader() && cluster.lease()?.term) || 0
  return { before, term, after: now() }
}

function sample() {
  let asked = ask()
  if (asked.after - last.after > GAP_NANOS) {
    if (asked.after - asked.before > GAP_NANOS) asked = ask() // paused between two calls
    report('woke', { at: asked.after, gap: asked.after - last.after, leads: asked.term !== 0 })
    if (last.term) write('late', last.term) // like a thread paused between check and write
  }
  const { before, term, after } = asked
  const isTick = after - ticked > TICK_NANOS || term !== last.term
  if (isTick) ticked = after
  const leader = isTick ? (cluster.leader()?.name ?? null) : last.leader
  const valid = cluster.isValid()
  if (term || last.term || valid !== last.valid || leader !== last.leader) {
    report('sample', { before, at: after, term, valid, leader })
  }
  if (term && isTick) write('write', term)
  last = { term, after, valid, leader }
}

const obey = load(cluster)
const timer = setInterval(sample, SAMPLE_MILLIS)
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'quit') break
  await obey(...line.split(' '))
}
clearInterval(timer)
await cluster[Symbol.asyncDispose]()
register?.destroy()
process.stdin.destroy() // an open pipe would keep the process alive after `quit`
