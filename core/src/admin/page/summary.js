// The top of the page: is everything well, who leads, and is there a quorum?

import { button, byId, fill, h, mark, setText } from './dom.js'
import { headlines } from './health.js'
import { ARBITER, clock, count, duration, list, time } from './words.js'

/**
 * Returns what interrupts the data, or null if the page is live. `seenAt` is the time of the data.
 * @type {(connectivity: Connectivity, model: Model, seenAt: number) => Headline | null}
 */
function interruption(connectivity, { local, history }, seenAt) {
  if (connectivity.state === 'live') return null
  if (connectivity.state === 'connecting') return { tone: 'quiet', title: 'Connecting', detail: '' }
  const { state, reason, retryAt } = connectivity
  if (state === 'no token') return { tone: 'warn', title: 'A token is required', detail: reason }
  if (state === 'refused') return { tone: 'warn', title: 'The node refuses this page', detail: reason }
  const old = seenAt ? ` What you see is the state of ${clock(seenAt)}.` : ''
  const detail = `${reason}${old} Next attempt at ${clock(retryAt)}.`
  const title =
    history.entries.at(-1)?.kind === 'closed'
      ? `${local} has closed`
      : `No connection to ${local || 'the node'}`
  return { tone: 'warn', title, detail }
}

/** @type {(label: string, value: Child, ...more: Child[]) => Node} */
const fact = (label, value, ...more) =>
  h('div', {}, h('dt', {}, label), h('dd', {}, value), h('dd', {}, ...more))

/** @type {(model: Model, jobs: string[], open: Open) => void} */
export function writeFacts({ leader, quorum, hasLeft, hasPeers }, jobs, open) {
  if (hasLeft) quorum = null
  const link = (/** @type {string} */ name) => button(name, () => open(name), 'link')
  /** @type {(quorum: Quorum) => Node} */
  function basis({ state, seen, needed, missing }) {
    if (state === 'fallback' && jobs.length) return fact('Jobs', `${jobs.length} running`, list(jobs, 3))
    if (state === 'fallback') return fact('Quorum', 'not used', 'no voters')
    const marks = [...seen.map(() => mark('alive')), ...missing.map(() => mark('dead'))]
    if ([...seen, ...missing].includes(ARBITER)) return fact('Quorum', 'by the arbiter', ...marks)
    const absent = missing.flatMap((name, index) => [index ? ', ' : 'missing: ', link(name)])
    const voters = `${seen.length} of ${count(marks.length, 'voter')}`
    return fact('Quorum', voters, ...marks, ...(absent.length ? absent : [`${needed} needed`]))
  }
  const nobody = hasPeers ? 'nobody' : quorum?.state === 'valid' ? 'another process' : 'not known'
  fill(byId('facts'), [leader?.name, nobody, quorum, jobs], () =>
    quorum
      ? [fact('Leader', leader ? link(leader.name) : nobody, h('span', { id: 'tenure' })), basis(quorum)]
      : [],
  )
  const at = leader?.since
  if (quorum)
    setText(byId('tenure'), at ? `since ${clock(at).slice(0, -3)} (${duration(time.now() - at)})` : '')
}

/** @type {(health: Reading<Finding[]>, model: Model) => Headline[]} */
function verdicts({ value, isCurrent }, model) {
  if (!isCurrent || !value) return []
  if (value instanceof Error) return [{ tone: 'warn', title: 'The health is unknown', detail: value.message }]
  return headlines(value, model)
}

/**
 * Writes the verdict, and returns its headline.
 * @param {Model} model @param {Reading<Finding[]>} health @param {Connectivity} connectivity @param {number} seenAt
 * @param {(status: Status) => void} filter
 */
export function writeVerdict(model, health, connectivity, seenAt, filter) {
  const stopped = interruption(connectivity, model, seenAt)
  const found = stopped ? [] : verdicts(health, model)
  const first = stopped ?? found.shift() ?? { tone: 'quiet', title: 'Waiting for the node', detail: '' }
  /** @type {(headline: Headline) => Node} */
  const title = ({ title: text, status }) =>
    status ? button(text, () => filter(status), 'link') : h('b', {}, text)
  fill(byId('verdict'), [first, found], () => [
    mark(first.tone),
    h('h2', {}, title(first)),
    h('p', {}, first.detail),
    ...found.map((each) =>
      h('p', { class: 'also' }, mark(each.tone), title(each), h('span', {}, each.detail)),
    ),
  ])
  return first
}
