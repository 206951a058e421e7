// The role `member`: a node that reports when it leads.

import { createConnection } from 'node:net'
import { createInterface } from 'node:readline'

import { Cluster } from '../../../node/index.mjs'
import { load } from './load.mjs'
import { now, report } from './output.mjs'

const SAMPLE_MILLIS = 5
const GAP_NANOS = 1_000_000_000n // a longer gap between samples is a pause
const REPORT_NANOS = 20_000_000n

const cluster = await Cluster.start()
const { name, generation } = cluster.localNode()
report('started', { at: now(), node: name, generation })

const register = process.env.LAB_REGISTER ? createConnection(process.env.LAB_REGISTER) : null
register?.unref()
const write = (how, term) => register?.write(`${how} ${name} ${term}\n`)

let open = null // the interval in which this node leads
let [told, looked, last] = [0n, 0n, now()]
let valid
let leader = ''

function ask() {
  const before = now()
  const term = (cluster.isLeader() && cluster.lease()?.term) || 0
  return { before, term, after: now() }
}

// A tenure begins after the first true result, and ends before the last.
function sample() {
  let asked = ask()
  if (asked.after - last > GAP_NANOS) {
    if (asked.after - asked.before > GAP_NANOS) asked = ask() // paused between two calls
    report('woke', { at: asked.after, gap: asked.after - last, leads: asked.term !== 0 })
    if (open) write('late', open.term) // like a thread paused between check and write
  }
  const { before, term, after } = asked
  last = after
  if (open && open.term !== term) {
    report('lead', { ...open, ended: true })
    open = null
  }
  if (term !== 0) {
    open ??= { term, from: after, to: after }
    if (before > open.to) open.to = before
    if (after - told > REPORT_NANOS) {
      report('lead', { ...open, ended: false })
      told = after
      write('write', term)
    }
  }
  look(after)
}

function look(at) {
  if (cluster.isValid() !== valid) {
    valid = cluster.isValid()
    report('valid', { at, valid })
  }
  if (at - looked <= REPORT_NANOS) return
  looked = at
  const heard = cluster.leader()?.name ?? null
  if (heard === leader) return
  leader = heard
  report('leader', { at, leader })
}

const obey = load(cluster)
const timer = setInterval(sample, SAMPLE_MILLIS)
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'quit') break
  const [command, heir] = line.split(' ')
  if (await obey(command, heir)) continue
  const at = now()
  await (command === 'transfer' ? cluster.transferLeadership(heir) : cluster.resign()).then(
    () => report('resigned', { at }),
    (error) => report('error', { text: error.message }),
  )
}
clearInterval(timer)
await cluster[Symbol.asyncDispose]()
register?.destroy()
process.stdin.destroy() // an open pipe would keep the process alive after `quit`
