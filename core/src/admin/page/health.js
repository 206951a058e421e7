// Presents the health of the cluster, which the endpoint judges.

import { HANDOVER_MILLIS, time } from './words.js'

const TONES = /** @type {const} */ ({ problem: 'bad', warning: 'warn', ok: 'quiet' })
const ALONE = 'No other member has joined yet. If some should have, check initial_hosts and the log.'
const NO_PEERS = 'It has peers_enabled = false, and sees other processes only in the arbiter. See Work.'

/** Counts the members by status. @type {(model: Model) => Record<Status, number>} */
export function tally({ members }) {
  const counts = { alive: 0, suspected: 0, dead: 0, left: 0, unknown: 0 }
  for (const { status } of members.values()) counts[status]++
  return counts
}

/** @type {(finding: Finding, model: Model) => Headline} */
function present({ check, state, title, detail }, model) {
  // The page does not flash red during a handover.
  if (check === 'leader' && time.now() - model.vacantAt < HANDOVER_MILLIS)
    return { tone: 'quiet', title: 'The leader is changing', detail: '' }
  return {
    tone: check === 'healthy' ? 'good' : TONES[state],
    title,
    detail: check === 'alone' ? (model.hasPeers ? ALONE : NO_PEERS) : detail,
    status: check === 'dead' || check === 'suspected' ? check : undefined,
  }
}

/** Returns the findings of the endpoint, worst first. @type {(findings: Finding[], model: Model) => Headline[]} */
export function headlines(findings, model) {
  const { suspected, dead } = tally(model)
  // An event has overtaken this verdict.
  if (suspected + dead && findings.some(({ check }) => check === 'healthy')) return []
  const all = findings.map((finding) => present(finding, model))
  return [...all.filter(({ tone }) => tone === 'bad'), ...all.filter(({ tone }) => tone !== 'bad')]
}
