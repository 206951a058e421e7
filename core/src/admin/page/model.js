// What the page knows of the cluster: the members, the leader, the quorum, and what happened.

import { describe, HANDOVER_MILLIS, time } from './words.js'

/** Members with the same change within this time share a line of the timeline. */
const TOGETHER_MILLIS = 3000
const MOST_ENTRIES = 400
const RECENT_START_MILLIS = 3_600_000
/** Subjects of events, beside the names of members. */
const LEADER = Symbol()
const QUORUM = Symbol()

export class Model {
  local = ''
  /** @type {Map<string, Member>} */
  members = new Map()
  /** @type {Leader | null} */
  leader = null
  /** When the last leader stopped leading, or 0. */
  vacantAt = 0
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
  /** Whether the timeline has what happened before the page was opened. */
  isRecalled = false
  #lastId = 0
  /** Whether one leader serves all datacenters. */
  #isOneScope = false
  /** Numbers the events and the requests for snapshots in their order. */
  #order = 0
  #snapshotOrder = 0
  /** The last event about each subject. @type {Map<string | symbol, number>} */
  #eventOrder = new Map()

  /** A node that has left learns nothing more. */
  get hasLeft() {
    return this.members.get(this.local)?.status === 'left'
  }

  get leads() {
    return this.leader?.name === this.local
  }

  /**
   * Call this before a snapshot is requested, and pass the snapshot to the result. A snapshot counts as
   * old as its request: it replaces nothing that a later event or a later snapshot has reported.
   * @returns {(snapshot: Snapshot) => void}
   */
  expect() {
    const order = ++this.#order
    return (snapshot) => {
      if (order < this.#snapshotOrder) return
      this.#snapshotOrder = order
      for (const [subject, at] of this.#eventOrder) if (at < order) this.#eventOrder.delete(subject)
      this.#replace(snapshot, (subject) => !this.#eventOrder.has(subject))
    }
  }

  /** Forgets everything, including the snapshots that are on their way. */
  reset() {
    const changed = new Set([...this.changed, ...this.members.keys()])
    Object.assign(this, new Model(), { changed })
    this.#snapshotOrder = ++this.#order
  }

  /**
   * Applies the differences like events, so that the timeline has them too.
   * @param {Snapshot} snapshot @param {(subject: string | symbol) => boolean} isNewest
   */
  #replace({ local, members, links, leader, since, quorum }, isNewest) {
    const isFirst = !this.local
    this.local = local
    const names = new Set(members.map(({ name }) => name))
    for (const name of this.members.keys()) {
      if (names.has(name) || !isNewest(name)) continue
      for (const known of [this.members, this.links, this.since]) known.delete(name)
      this.changed.add(name)
    }
    for (const node of members.filter(({ name }) => isNewest(name))) {
      const { name, status } = node
      this.#apply({ kind: 'status', node, status, previous: 'unknown', source: local })
      const link = Object.hasOwn(links, name) && links[name]
      if (link) this.links.set(name, link)
      else this.links.delete(name)
    }
    if (isNewest(QUORUM)) this.#apply({ kind: 'validity', validity: quorum })
    if (isNewest(LEADER)) {
      this.#apply({ kind: 'leader', leader, term: null, scope: null })
      if (this.leader) this.leader.since = since
    }
    if (isFirst) this.entries = []
  }

  /** @param {Member} member */
  #put(member) {
    // Events have neither the groups nor the process.
    const { groups, stuck_groups, about, generation } = this.members.get(member.name) ?? {}
    const kept = { groups, stuck_groups, about: generation === member.generation ? about : null }
    this.members.set(member.name, { ...kept, readAt: time.now(), ...member, rank: this.#rank(member) })
    this.changed.add(member.name)
  }

  /** Returns the rank that agrees with `leader`. Another datacenter can have its own leader. @param {Member} member */
  #rank({ name, rank, datacenter, is_lighthouse }) {
    if (name === this.leader?.name) return 'leader'
    const home = this.members.get(this.local)?.datacenter
    if (rank !== 'leader' || (!this.#isOneScope && datacenter !== home)) return rank
    return is_lighthouse ? 'lighthouse' : 'normal'
  }

  /** Applies an event of the stream. @param {ClusterEvent} event */
  apply(event, now = event.at ?? time.now()) {
    if ('node' in event && event.node) this.#eventOrder.set(event.node.name, ++this.#order)
    if (event.kind === 'validity') this.#eventOrder.set(QUORUM, ++this.#order)
    if (event.kind === 'leader') {
      this.#eventOrder.set(LEADER, ++this.#order)
      this.#isOneScope = event.scope === null
    }
    this.#apply(event, now)
  }

  /**
   * Applies a change, and adds it to the timeline if it says something new. A new stream begins with
   * the present state, most of which is known.
   * @param {ClusterEvent} event
   */
  #apply(event, now = time.now()) {
    if (event.kind === 'leader' && this.hasLeft) return
    const before = 'node' in event ? this.members.get(event.node?.name) : undefined
    if (this.#update(event, before, now)) this.#tell(event, now, before)
    if (this.leader && this.hasLeft) this.#lead({ leader: null, term: null, scope: null }, now)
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

  /** @param {Omit<ClusterEvent & { kind: 'leader' }, 'kind'>} event @param {number} now */
  #lead({ leader, term, scope }, now) {
    // A node follows the leader of its own datacenter if each has one.
    if (scope !== null && scope !== this.members.get(this.local)?.datacenter) return true
    const known = this.leader
    const isNew = known?.name !== leader?.name || (term !== null && (known?.term ?? term) !== term)
    if (known && !leader) this.vacantAt = now
    // The election may be long past, as after a partition. Only a snapshot has its time.
    if (isNew) this.leader = leader && { name: leader.name, term, since: null }
    else if (known) known.term ??= term
    for (const member of this.members.values()) if (member.rank !== this.#rank(member)) this.#put(member)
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
