// Presents the health of the cluster, which the endpoint judges.

import { HANDOVER_MILLIS, short, time } from './words.js'

const TONES = /** @type {const} */ ({ problem: 'bad', warning: 'warn', ok: 'quiet' })
const ALONE = 'No other member has joined yet. If some should have, check initial_hosts and the log.'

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
  /** @type {(text: string) => string} */
  const shorten = (text) =>
    text.replace(/[^ ,]*[^ ,.]/g, (word) => (model.members.has(word) ? short(word) : word))
  return {
    tone: check === 'healthy' ? 'good' : TONES[state],
    title: shorten(title),
    detail: check === 'alone' ? ALONE : shorten(detail),
    status: check === 'dead' || check === 'suspected' ? check : undefined,
  }
}

/** Returns the findings of the endpoint, worst first. @type {(findings: Finding[], model: Model) => Headline[]} */
export function headlines(findings, model) {
  const all = findings.map((finding) => present(finding, model))
  return [...all.filter(({ tone }) => tone === 'bad'), ...all.filter(({ tone }) => tone !== 'bad')]
}
