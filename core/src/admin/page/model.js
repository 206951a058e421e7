// What the page knows of the cluster: the members, the leader and the quorum. Changes go into the history.

import { History } from './history.js'
import { describe, HANDOVER_MILLIS, line, statusWords, time } from './words.js'

const RECENT_START_MILLIS = 3_600_000
/** Subjects of events, beside the names of members. */
const LEADER = Symbol()
const QUORUM = Symbol()

export class Model {
  local = ''
  cluster = ''
  hasPeers = true
  /** Longest broadcast. */
  broadcastBytes = 0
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
  history = new History()
  /** Suspicions and deaths that wait for `date`, by member. @type {Map<string, Member>} */
  undated = new Map()
  /** What the node's last process knew. The next one learns it again, which is no news. */
  earlier = {
    members: /** @type {Map<string, Member>} */ (new Map()),
    leader: /** @type {Leader | null} */ (null),
    isQuorumLost: false,
  }
  /** Members that changed. The view empties it. @type {Set<string>} */
  changed = new Set()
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
    this.#eventOrder.clear()
  }

  /** @param {Snapshot} snapshot @param {(subject: string | symbol) => boolean} isNewest */
  #replace({ members, links, leader, since, quorum, ...node }, isNewest) {
    if (this.local && (node.local !== this.local || node.cluster !== this.cluster)) this.reset()
    const isFirst = !this.local
    const now = time.now()
    Object.assign(this, node)
    const present = new Map(members.map((member) => [member.name, member]))
    if (present.get(this.local)?.generation !== this.members.get(this.local)?.generation) {
      this.earlier.members = new Map(this.members)
      this.leader = null
    }
    for (const name of this.members.keys()) {
      if (present.has(name) || !isNewest(name)) continue
      for (const known of [this.members, this.links, this.since, this.undated]) known.delete(name)
      this.changed.add(name)
    }
    for (const member of members.filter(({ name }) => isNewest(name))) {
      const { name } = member
      this.#find(member, now, isFirst)
      const link = Object.hasOwn(links, name) && links[name]
      if (link) this.links.set(name, link)
      else this.links.delete(name)
    }
    if (isNewest(QUORUM)) this.#count(quorum, now, true)
    if (!isNewest(LEADER)) return
    // The same member has been elected again.
    if ((since ?? 0) > (this.earlier.leader?.since ?? Infinity) + HANDOVER_MILLIS)
      this.leader = this.earlier.leader = null
    this.#lead({ kind: 'leader', leader, term: null, scope: null }, since ?? now, since === null, since)
  }

  /** Returns the state that it replaces. @param {Member} member */
  #put(member) {
    const before = this.members.get(member.name) ?? this.earlier.members.get(member.name)
    this.earlier.members.delete(member.name)
    // Events have neither the groups nor the process.
    const { groups, stuck_groups, about, generation } = before ?? {}
    const kept = { groups, stuck_groups, about: generation === member.generation ? about : null }
    this.members.set(member.name, { ...kept, readAt: time.now(), ...member, rank: this.#rank(member) })
    this.changed.add(member.name)
    return before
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
    if (event.kind === 'validity') {
      this.#eventOrder.set(QUORUM, ++this.#order)
      return this.#count(event.validity, now, false)
    }
    if (event.kind === 'leader') {
      this.#eventOrder.set(LEADER, ++this.#order)
      this.#isOneScope = event.scope === null
      return this.#lead(event, now, false)
    }
    if (!('node' in event && event.node)) return this.history.add(describe(event), event.kind, now)
    const { node } = event
    const { name } = node
    this.#eventOrder.set(name, ++this.#order)
    // A new stream begins with the present state, and a new process learns what is long past.
    const isOld = this.members.has(name) || this.earlier.members.has(name) || node.status !== 'alive'
    if (event.kind === 'status' && event.previous === 'unknown' && isOld) return this.#find(node, now, false)
    const before = this.#put(node)
    if (event.kind === 'link') {
      if (event.direction === 'both') this.links.delete(name)
      else this.links.set(name, event.direction)
    } else if (event.kind === 'status') {
      if (!this.#changeStatus(node, before, now)) return
      if (before) this.since.set(name, now)
    }
    this.history.add(describe(event, before), event.kind, now)
  }

  /** Returns whether the status or the process is new. @param {Member} member @param {Member | undefined} before @param {number} now */
  #changeStatus({ name, status, generation }, before, now) {
    if (before?.status === status && before.generation === generation) return false
    this.since.delete(name)
    this.undated.delete(name)
    if (status !== 'alive') this.links.delete(name)
    if (this.hasLeft && name === this.local) {
      // This node cannot see the end of its own handover.
      this.history.endVacancy(now)
      this.#setLeader(null)
    }
    return true
  }

  /**
   * Applies a state that was reached at an unknown time.
   * @param {Member} member @param {number} now @param {boolean} isFirst
   */
  #find(member, now, isFirst) {
    const { name, status, generation } = member
    const before = this.#put(member)
    if (!this.#changeStatus(member, before, now)) return
    if (status === 'suspected' || status === 'dead') this.undated.set(name, member)
    else if (status === 'alive' && generation !== before?.generation) {
      const words = line('good', [name], before ? 'restarted' : 'started')
      if (before || now - generation < RECENT_START_MILLIS)
        this.history.add(words, 'status', Math.min(generation, now))
    } else if (!isFirst) this.history.add(statusWords(member, before), 'status', now, true)
  }

  /** Sets the time of an entry of `undated`, unless that state is over. @param {Member} member @param {number} at */
  date(member, at) {
    if (this.undated.get(member.name) !== member) return
    this.undated.delete(member.name)
    this.since.set(member.name, at)
    this.changed.add(member.name)
    this.history.add(statusWords(member), 'status', at)
  }

  /** A node has no quorum while it starts or leaves, which says nothing about the cluster. @param {Quorum} validity @param {number} at @param {boolean} isLate */
  #count(validity, at, isLate) {
    this.quorum = validity
    const isLost = validity.state === 'invalid'
    if (this.hasLeft || validity.state === 'forming' || isLost === this.earlier.isQuorumLost) return
    this.earlier.isQuorumLost = isLost
    this.history.add(describe({ kind: 'validity', validity }), 'validity', at, isLate)
  }

  /** @param {Leader | null} leader */
  #setLeader(leader) {
    this.leader = leader
    for (const member of this.members.values()) if (member.rank !== this.#rank(member)) this.#put(member)
  }

  /**
   * Only a snapshot has `since`, the time of the election.
   * @param {ClusterEvent & { kind: 'leader' }} event @param {number} at @param {boolean} isLate @param {number | null} since
   */
  #lead(event, at, isLate, since = null) {
    const { leader, term, scope } = event
    if (this.hasLeft) return
    // A node follows the leader of its own datacenter if each has one.
    if (scope !== null && scope !== this.members.get(this.local)?.datacenter)
      return this.#tellLeader(event, at, false)
    // The last line names a leader that this node has lost sight of by its own restart.
    const isHidden = !this.leader && !!this.history.last('leader')?.names.length
    const known = leader && isHidden ? this.earlier.leader : this.leader
    const isNew = known?.name !== leader?.name || (term !== null && (known?.term ?? term) !== term)
    const kept = isNew ? null : known
    this.#setLeader(
      leader && { name: leader.name, term: term ?? kept?.term ?? null, since: since ?? kept?.since ?? null },
    )
    this.earlier.leader = this.leader ?? this.earlier.leader
    if (!isNew) return
    if (!leader) this.vacantAt = at
    this.#tellLeader(event, at, isLate || (isHidden && since === null))
  }

  /** @param {ClusterEvent & { kind: 'leader' }} event @param {number} at @param {boolean} isLate */
  #tellLeader(event, at, isLate) {
    if (event.leader) this.history.endVacancy(at, describe({ ...event, leader: null })?.text)
    const words =
      event.leader || this.hasPeers ? describe(event) : line('quiet', [], 'This node no longer leads')
    this.history.add(words, 'leader', at, isLate)
  }
}
