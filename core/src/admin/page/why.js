// Explains a suspicion or a death to the person on call.

import { list, time } from './words.js'

/** @type {Record<Hint, string>} */
const FOUND = {
  none: 'could not reach it either',
  gone: 'found its process gone',
  hung: 'got a connection, but no answer',
  silent: 'found its host silent',
}

/** @type {(member: Member) => Record<Hint, string[]>} */
const causes = ({ ip, address, port }) => ({
  gone: [
    'The process has ended. Its host answers, but refuses connections.',
    `Look at the end of the process's log on ${ip ?? address}, then start it again.`,
  ],
  hung: [
    'The process is paused or overloaded, or its UDP packets are lost. Its host accepts connections.',
    `Look for a paused container, swapping or a full CPU on ${ip ?? address}. Then check UDP port ${port}.`,
  ],
  silent: [
    'The host does not answer at all. It is down, or the network to it is cut.',
    `Check that ${ip ?? address} is running, then the network and the firewall (port ${port}, UDP and TCP).`,
  ],
  none: [
    'It does not answer pings. The cause is not known yet.',
    `Check the process and the host ${ip ?? address}.`,
  ],
})

/**
 * Returns the finding of most members. An equal number counts in the order gone, hung, silent,
 * because an answer proves more than silence.
 * @type {(hints: Hint[]) => Hint}
 */
export function verdict(hints) {
  const votes = (/** @type {Hint} */ hint) => hints.filter((each) => each === hint).length
  const findings = /** @type {Hint[]} */ (['gone', 'hung', 'silent'])
  const best = findings.reduce((a, b) => (votes(b) > votes(a) ? b : a))
  return votes(best) ? best : 'none'
}

/**
 * Returns what is wrong with a member whose program does not read from some groups, and where to look.
 * @type {(groups: string[]) => string[]}
 */
export const stuckWords = (groups) => [
  `Its program does not read from the group${groups.length > 1 ? 's' : ''} ${list(groups)}.`,
  'The process hangs, or one of its handlers waits: look at its log and its stack.',
]

/** Returns why `local` may be wrong. @type {(why: Why, local: string) => string} */
function doubt({ own_health: health, helpers_silent: silent }, local) {
  const reasons = []
  if (health > 2) reasons.push(`its health score is ${health} of 8, where 0 is best`)
  if (silent.length) reasons.push(`${list(silent)} did not answer its request for help`)
  return reasons.length ? `${local} may have a problem of its own: ${reasons.join(', and ')}.` : ''
}

/**
 * Returns why a member is suspected or dead. `local` is the node that answers.
 * @type {(member: Member, why: Why, local: string, now?: number) => Explanation}
 */
export function explain(member, why, local, now = why.at ?? time.now()) {
  const hint = verdict([why.own_hint, ...why.witness_hints])
  const keys = hint !== 'gone' && hint !== 'silent' && member.key_mismatch
  const [cause = '', advice = ''] = keys
    ? [`${keys}.`, 'Install both keys on both nodes, then rotate again.']
    : causes(member)[hint]
  const steps = [{ at: now - why.heard_millis, text: `Last packet from it reached ${local}` }]
  if (why.accuser) steps.push({ at: now - why.suspected_millis, text: `${why.accuser} suspected it` })
  for (const [index, name] of why.witnesses.entries()) {
    const text = `${name} ${FOUND[why.witness_hints[index] ?? 'none']}`
    steps.push({ at: now - (why.witness_millis[index] ?? 0), text })
  }
  if (member.status === 'dead') {
    steps.push({ at: now - why.since_millis, text: `It was declared dead, first by ${why.source}` })
  }
  steps.sort((a, b) => a.at - b.at)
  const failed = why.helpers_failed
  const helped = failed.length ? `, and ${list(failed)} could not reach it either` : ''
  const own = why.own_ping_failed
    ? `The pings of ${local} failed${helped}.`
    : `No ping of ${local} has failed.`
  return { cause, advice, steps, own, doubt: doubt(why, local) }
}
