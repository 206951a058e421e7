// What the page knows of the cluster: the members, the leader, the quorum, and what happened.

import { describe, HANDOVER_MILLIS, time } from './words.js'

/** Members with the same change within this time share a line of the timeline. */
const TOGETHER_MILLIS = 3000
const MOST_ENTRIES = 400
const RECENT_START_MILLIS = 3_600_000

export class Model {
  local = ''
  /** Whether the local node leads. */
  leads = false
  /** @type {Map<string, Member>} */
  members = new Map()
  /** @type {Leader | null} */
  leader = null
  /** When the last leader stopped leading, or 0. */
  vacantAt = 0
  /** Empty while the health is unknown. @type {Finding[]} */
  findings = []
  /** @type {Quorum | null} */
  quorum = null
  /** Links that work in one direction only, by the member at the other end. @type {Map<string, Direction>} */
  links = new Map()
  /** When members got their present status, if it is known. @type {Map<string, number>} */
  since = new Map()
  /** Oldest first. An entry that changes is replaced. @type {Entry[]} */
  entries = []
  /** Members that changed. The view empties it. @type {Set<string>} */
  changed = new Set()
  /** Members with an event that is newer than the next snapshot. @type {Set<string>} */
  heard = new Set()
  /** Whether the timeline has what happened before the page was opened. */
  isRecalled = false
  /** The running jobs, in fallback mode. @type {string[]} */
  jobs = []
  #lastId = 0

  /** @param {Snapshot} snapshot */
  replace({ local, members, links, leader, since, leads, quorum }) {
    const names = new Set(members.map(({ name }) => name))
    for (const name of this.members.keys()) {
      if (names.has(name) || this.heard.has(name)) continue
      for (const known of [this.members, this.links, this.since]) known.delete(name)
      this.changed.add(name)
    }
    for (const member of members) {
      const { name } = member
      if (this.heard.has(name)) continue
      this.#put(member)
      this.links.delete(name)
      const link = Object.hasOwn(links, name) && links[name]
      if (link) this.links.set(name, link)
    }
    this.local = local
    this.leads = leads
    this.quorum = quorum
    if (this.leader && !leader) this.vacantAt = time.now()
    if (leader?.name !== this.leader?.name) this.leader = leader && { name: leader.name, term: null, since }
  }

  /** Adds to the timeline what has changed while no event stream was open. @param {Snapshot} snapshot */
  catchUp({ local, members, leader, quorum }) {
    if (!this.quorum) return
    for (const node of members)
      this.apply({ kind: 'status', node, status: node.status, previous: 'unknown', source: local })
    this.apply({ kind: 'validity', validity: quorum })
    if (leader?.name !== this.leader?.name)
      this.#tell({ kind: 'leader', leader, term: 0, scope: null }, time.now())
    this.heard.clear()
  }

  /** @param {Member} member */
  #put(member) {
    // Events have neither the groups nor the process.
    const { groups, stuck_groups, about, generation } = this.members.get(member.name) ?? {}
    const kept = { groups, stuck_groups, about: generation === member.generation ? about : null }
    this.members.set(member.name, { ...kept, readAt: time.now(), ...member })
    this.changed.add(member.name)
  }

  /**
   * Applies an event, and adds it to the timeline if it says something new. A new stream begins with
   * the present state, most of which is known.
   * @param {ClusterEvent} event
   */
  apply(event, now = event.at ?? time.now()) {
    const before = 'node' in event ? this.members.get(event.node?.name) : undefined
    if (this.#update(event, before, now)) this.#tell(event, now, before)
  }

  /** @param {ClusterEvent} event @param {number} at @param {Member} [before] */
  #tell(event, at, before) {
    const words = describe(event, before)
    if (!words) return
    if (event.kind === 'leader' && event.leader) {
      // A handover is one line.
      const { text } = describe({ ...event, leader: null }) ?? {}
      this.entries = this.entries.filter((each) => each.text !== text || at - each.at >= HANDOVER_MILLIS)
    }
    const index = this.entries.findLastIndex(
      ({ kind, text, at: first }) => kind === 'status' && text === words.text && at - first < TOGETHER_MILLIS,
    )
    const same = this.entries[index]
    if (same) this.entries[index] = { ...same, names: [...new Set([...same.names, ...words.names])] }
    else this.entries.push({ ...words, id: ++this.#lastId, at, kind: event.kind })
    if (this.entries.length <= MOST_ENTRIES) return
    // A flood of messages does not push out what happened to members.
    const older = this.entries.slice(0, MOST_ENTRIES / 2)
    const oldest = older.find(({ payload }) => payload !== undefined) ?? this.entries[0]
    this.entries = this.entries.filter((entry) => entry !== oldest)
  }

  /**
   * Returns whether the event says something new.
   * @param {ClusterEvent} event @param {Member | undefined} before @param {number} now
   */
  #update(event, before, now) {
    if ('node' in event && event.node) {
      const { name } = event.node
      this.heard.add(name)
      this.#put(event.node)
      if (event.kind === 'link') {
        this.links.set(name, event.direction)
        if (event.direction === 'both') this.links.delete(name)
      }
      if (event.kind !== 'status') return true
      if (before?.status === event.status && before.generation === event.node.generation) return false
      if (before) this.since.set(name, now)
      if (event.status !== 'alive') this.links.delete(name)
    }
    if (event.kind === 'leader') return this.#lead(event, now)
    if (event.kind === 'validity') {
      const known = this.quorum
      this.quorum = event.validity
      return known?.state !== event.validity.state || `${known.missing}` !== `${event.validity.missing}`
    }
    return true
  }

  /** @param {Extract<ClusterEvent, { kind: 'leader' }>} event @param {number} now */
  #lead({ leader, term, scope }, now) {
    for (const member of this.members.values()) {
      const isOther = member.rank === 'leader' && member.name !== leader?.name
      if (isOther && (scope === null || member.datacenter === scope)) {
        this.#put({ ...member, rank: member.is_lighthouse ? 'lighthouse' : 'normal' })
      }
    }
    if (leader) this.#put(leader)
    // A node follows the leader of its own datacenter if each has one.
    if (scope !== null && scope !== this.members.get(this.local)?.datacenter) return true
    const isNew = this.leader?.name !== leader?.name || (this.leader?.term ?? term) !== term
    const since = isNew ? now : (this.leader?.since ?? null)
    if (this.leader && !leader) this.vacantAt = now
    this.leader = leader && { name: leader.name, term, since }
    this.leads = leader?.name === this.local
    return isNew
  }

  /**
   * Begins the timeline with what the present state says about the past: deaths, suspicions, recent
   * starts and the election of the leader.
   * @param {Map<string, number>} times of the deaths and suspicions
   */
  recall(times, now = time.now()) {
    /** @type {{ at: number, event: ClusterEvent }[]} */
    const past = []
    for (const node of this.members.values()) {
      const { name, status, generation } = node
      const at = times.get(name) ?? (status === 'alive' ? generation : 0)
      // What happened since the page was opened is in the timeline already.
      if (this.since.has(name) || (!times.has(name) && now - at > RECENT_START_MILLIS)) continue
      past.push({ at, event: { kind: 'status', node, status, previous: 'unknown', source: name } })
      this.since.set(name, at)
      this.changed.add(name)
    }
    const leader = this.members.get(this.leader?.name ?? '')
    const at = this.leader?.since
    if (leader && at) past.push({ at, event: { kind: 'leader', leader, term: 0, scope: null } })
    const present = this.entries
    this.entries = []
    for (const { at, event } of past.sort((a, b) => a.at - b.at)) this.#tell(event, at)
    this.entries.push(...present)
  }
}
