// The details of one member, with the reason if it is suspected or dead.

import { button, fill, h, mark, setText } from './dom.js'
import { explain, stuckWords } from './why.js'
import {
  clock,
  count,
  datacenter,
  duration,
  LINK,
  NO_DATACENTER,
  predicate,
  roundTrip,
  started,
  tagList,
  time,
  uptime,
  when,
} from './words.js'

const MOST_EVENTS = 8

/** @type {(member: Member, isLocal: boolean) => string[][]} */
function facts(member, isLocal) {
  const { about, status, age_millis: age, readAt = time.now() } = member
  const voter = member.is_lighthouse ? 'voter (lighthouse)' : 'not a voter'
  // Packets of a healthy member may have arrived since it was read.
  const silence = status === 'alive' ? age : age + time.now() - readAt
  return [
    ['Role', member.rank === 'leader' ? `leader, ${voter}` : voter],
    ['Datacenter', member.datacenter === NO_DATACENTER ? '' : datacenter(member.datacenter)],
    ['Address', member.address],
    ['Program', about?.program ?? ''],
    ['Library', about ? `seafoam ${about.version}, ${about.language}` : ''],
    ['Host', about?.host ?? ''],
    ['Process', about ? `${about.pid}` : ''],
    ['Started', started(member) ? clock(started(member)) : ''],
    ['Uptime', uptime(member)],
    ['Round trip', isLocal ? '' : roundTrip(member.ping_millis)],
    ['Last packet', isLocal || status === 'unknown' ? '' : `${duration(silence)} ago`],
    ['Tags', tagList(member.tags).join(', ')],
    ['Groups', member.groups?.join(', ') ?? ''],
    ['Refuted', member.incarnation ? count(member.incarnation, 'suspicion') : ''],
  ].filter(([, value]) => value)
}

/** @type {(explanation: Explanation) => Node[]} */
const reason = ({ cause, advice, steps, own, doubt }) => [
  h('p', {}, h('b', {}, cause)),
  h('p', {}, advice),
  h('ol', {}, ...steps.map(({ at, text }) => h('li', {}, h('time', {}, clock(at)), text))),
  h('p', {}, own),
  h('p', {}, doubt),
]

export class Details {
  name = ''
  #title = h('h2', { tabindex: -1 })
  #state = h('p')
  #why = h('section', { class: 'why', 'aria-label': 'Reason' })
  #stuck = h('section', { class: 'why', 'aria-label': 'Groups', 'data-tone': 'warn' })
  #actions = h('div', { class: 'actions' })
  #result = h('p', { role: 'status' })
  #facts = h('dl')
  #past = h('ol')
  /** The state that the reason explains. */
  #explained = ''
  #mustRetry = false

  /** @param {HTMLElement} root @param {Source} source @param {Dialogs} dialogs @param {() => void} close @param {(names: string[]) => void} forget */
  constructor(root, source, dialogs, close, forget) {
    this.forget = forget
    this.root = root
    this.source = source
    this.dialogs = dialogs
    root.append(h('header', {}, this.#title, button('Close', close)), this.#state, this.#why, this.#stuck)
    root.append(this.#actions, this.#result, this.#facts, this.#past)
  }

  /** Opens the details of a member, or closes them with an empty name. @param {string} name */
  show(name) {
    this.name = name
    this.root.hidden = !name
    this.#explained = ''
    setText(this.#title, name)
    setText(this.#result, '')
  }

  focus() {
    this.#title.focus()
  }

  /** @param {Model} model */
  update(model) {
    const { name, dialogs } = this
    const member = model.members.get(name)
    if (!member) {
      fill(this.#state, name, () => [model.local && `${model.local} knows no member with this name.`])
      for (const each of [this.#why, this.#stuck, this.#actions, this.#facts, this.#past])
        fill(each, null, () => [])
      return
    }
    const isLocal = name === model.local
    const link = model.links.get(name)
    const state = link ? `${member.status}, but it ${LINK[link]}` : member.status
    fill(this.#state, [member.status, state], () => [mark(member.status), state])
    const isGone = member.status === 'dead' || member.status === 'left'
    fill(this.#actions, [name, member.address, isLocal, isGone, model.leads], () => [
      isLocal && button('Edit tags', () => dialogs.tags()),
      !isLocal && button('Ping', () => this.#ping(member)),
      !isLocal && isGone && button('Forget', () => this.forget([name])),
      !isLocal && !isGone && button('Send a message', () => dialogs.send(member)),
      !isLocal && !isGone && model.leads && button('Hand over the lead', () => dialogs.transfer(name)),
    ])
    const stuck = member.stuck_groups ?? []
    fill(this.#stuck, stuck, () => (stuck.length ? stuckWords(stuck).map((text) => h('p', {}, text)) : []))
    const rows = facts(member, isLocal)
    const labels = rows.map(([label]) => label)
    fill(this.#facts, labels, () => labels.flatMap((label) => [h('dt', {}, label), h('dd')]))
    // One by one, so that a running duration does not end the selection of another value.
    for (const [index, element] of [...this.#facts.querySelectorAll('dd')].entries())
      setText(element, rows[index]?.[1] ?? '')
    const past = model.history.entries.filter(({ names }) => names.includes(name)).slice(-MOST_EVENTS)
    fill(this.#past, [name, past.map(({ id }) => id)], () =>
      past.map((entry) =>
        h('li', {}, h('time', {}, when(entry)), mark(entry.tone), predicate({ ...entry, names: [name] })),
      ),
    )
    this.#explain(member, model.local)
  }

  /** @param {Member} member */
  async #ping(member) {
    setText(this.#result, 'Pinging')
    const answer = await this.source.actions.ping(member).catch((error) => error)
    if (member.name !== this.name) return
    setText(
      this.#result,
      answer instanceof Error ? answer.message : `Answered in ${roundTrip(answer.millis)}`,
    )
  }

  /** @param {Member} member @param {string} local */
  async #explain(member, local) {
    const { name, status, generation, incarnation } = member
    const state = `${name} ${status} ${generation} ${incarnation}`
    if (state !== this.#explained) fill(this.#why, null, () => [])
    else if (!this.#mustRetry) return
    this.#explained = state
    this.#mustRetry = false
    if (status !== 'suspected' && status !== 'dead') return
    const answer = await this.source.member(member).catch((error) => error)
    // The answer may be late: to another member, or to a state that is over.
    if (state !== this.#explained) return
    this.#why.dataset.tone = status === 'dead' ? 'bad' : 'warn'
    this.#mustRetry = !answer.why
    fill(this.#why, [state, this.#mustRetry], () =>
      answer.why ? reason(explain(answer, answer.why, local)) : ['The page has not received the reason yet.'],
    )
  }
}
