import assert from 'node:assert/strict'
import test from 'node:test'
import { headlines } from '../health.js'
import { Model } from '../model.js'
import { list, predicate } from '../words.js'
import { changed, member, quorum, snapshot } from './samples.js'

const HOUR_MILLIS = 3_600_000
const NOW = Date.UTC(2026, 5, 1)

/** @type {(members: Member[], changes?: Partial<Snapshot>) => Model} */
function modelOf(members, changes) {
  const model = new Model()
  model.expect()(snapshot(members, changes))
  return model
}

/** @type {(model: Model) => string[]} */
const lines = ({ history }) => history.entries.map((entry) => list(entry.names) + predicate(entry))

/** @type {(model: Model, findings?: Finding[]) => string[]} */
const titles = (model, findings = []) => headlines(findings, model).map(({ title }) => title)

test('the present state, with which a stream begins, is no news', () => {
  const model = modelOf([member('a'), member('b')], { leader: member('b'), quorum: quorum() })
  const before = lines(model)
  for (const name of ['a', 'b']) model.apply(changed(member(name), 'unknown'))
  model.apply({ kind: 'leader', leader: member('b'), term: 7, scope: null })
  model.apply({ kind: 'validity', validity: quorum() })
  assert.deepEqual(lines(model), before)
  assert.equal(model.leader?.term, 7)
})

test('a node that has left names no leader', () => {
  const b = member('b', { rank: 'leader' })
  const model = modelOf([member('a'), b], { leader: b })
  model.apply(changed(member('a', { status: 'left' }), 'alive'))
  // A new stream begins with the last leader that the node has heard of.
  model.apply(changed(b, 'unknown'))
  model.apply({ kind: 'leader', leader: b, term: 7, scope: null })
  assert.deepEqual([model.leader, model.members.get('b')?.rank], [null, 'normal'])
  assert.deepEqual(lines(model), ['b leads now', 'a left'])
})

/** @type {(model: Model, name: string, at: number) => void} */
function date(model, name, at) {
  const undated = model.undated.get(name)
  assert.ok(undated, name)
  model.date(undated, at)
}

test('what changed while the page was away has its own time, or is marked as late', () => {
  const model = modelOf(['a', 'b', 'c', 'd', 'e'].map((name) => member(name)))
  const restarted = member('c', { generation: NOW - 30_000 })
  const state = [member('a'), member('b'), restarted, member('d', { status: 'left' }), member('e')]
  model.expect()(snapshot(state, { leader: member('e'), since: NOW - 20_000 }))
  model.apply(changed(member('b', { status: 'dead' }), 'unknown'))
  assert.equal(model.since.get('b'), undefined)
  date(model, 'b', NOW - 40_000)
  assert.deepEqual(lines(model), ['b is dead', 'c restarted', 'e leads now', 'd left'])
  const times = model.history.entries.map(({ at, isLate }) => (isLate ? 'late' : NOW - at))
  assert.deepEqual(times, [40_000, 30_000, 20_000, 'late'])
})

test('the stop and the start of the node itself are no outage', () => {
  const [b, c, lost] = [member('b'), member('c'), quorum({ state: 'invalid', seen: [] })]
  const model = modelOf([member('a'), b, c], { quorum: quorum() })
  model.apply({ kind: 'leader', leader: b, term: 7, scope: null }, NOW)
  model.apply(changed(member('a', { status: 'left' })), NOW + 1000)
  model.apply({ kind: 'validity', validity: lost }, NOW + 1000)
  const again = member('a', { generation: NOW + 2000 })
  model.expect()(snapshot([again], { quorum: { ...lost, state: 'forming' } }))
  for (const other of [b, c]) model.apply(changed(other, 'unknown'))
  for (const missing of [['c'], []]) model.apply({ kind: 'validity', validity: quorum({ missing }) })
  model.apply({ kind: 'leader', leader: b, term: 7, scope: null })
  assert.deepEqual(lines(model), ['b leads now', 'a left', 'a restarted'])
  assert.equal(model.leader?.name, 'b')
  for (const validity of [lost, quorum()]) model.apply({ kind: 'validity', validity })
  assert.match(lines(model).slice(3).join(), /^The quorum is lost.*,There is a quorum again$/)
})

test('a leader that stops leaves no line about a missing leader', () => {
  const model = modelOf([member('a'), member('b')], { leader: member('a'), since: NOW - 9000 })
  model.apply({ kind: 'leader', leader: null, term: 7, scope: null }, NOW)
  model.apply(changed(member('a', { status: 'left' })), NOW + 10)
  assert.deepEqual(lines(model), ['a leads now', 'a left'])
})

test('a node without peers does not say that nobody leads', () => {
  const model = modelOf([member('a')], { hasPeers: false, leader: member('a'), since: NOW })
  model.apply({ kind: 'leader', leader: null, term: 7, scope: null })
  assert.deepEqual(lines(model), ['a leads now', 'This node no longer leads'])
})

test('another node at the same address has its own history', () => {
  const model = modelOf([member('a'), member('b')])
  model.apply(changed(member('b', { status: 'dead' })))
  model.expect()(snapshot([member('a'), member('b')], { cluster: 'other' }))
  assert.deepEqual([lines(model), model.cluster], [[], 'other'])
})

test('a healthy cluster is not claimed beside a dead member', () => {
  const model = modelOf([member('a'), member('b')])
  /** @type {Finding[]} */
  const findings = [{ check: 'healthy', state: 'ok', title: 'All is well', detail: '' }]
  assert.deepEqual(titles(model, findings), ['All is well'])
  model.apply(changed(member('b', { status: 'dead' })))
  assert.deepEqual(titles(model, findings), [])
})

test('an event that arrives during a request is newer than the answer', () => {
  const model = modelOf([member('a'), member('b'), member('c')])
  const receive = model.expect()
  model.apply(changed(member('b', { status: 'dead' })))
  receive(snapshot([member('a'), member('b')]))
  assert.equal(model.members.get('b')?.status, 'dead')
  assert.ok(!model.members.has('c'), 'a forgotten member disappears')
  assert.ok(model.changed.has('c'))
})

test('the same holds for the leader, its rank and the quorum', () => {
  const old = member('c', { rank: 'leader' })
  const state = snapshot([member('a'), member('b'), old], { leader: old, quorum: quorum() })
  const model = modelOf(state.members, state)
  const receive = model.expect()
  model.apply({ kind: 'validity', validity: quorum({ seen: ['a', 'b'], missing: ['c'] }) })
  model.apply({ kind: 'leader', leader: member('b', { rank: 'leader' }), term: 9, scope: null })
  receive(state)
  const ranks = [...model.members.values()].map(({ rank }) => rank)
  assert.deepEqual([model.leader?.name, model.quorum?.missing], ['b', ['c']])
  assert.deepEqual(ranks, ['normal', 'leader', 'normal'])
})

test('a snapshot that is overtaken, or requested before a reset, is ignored', () => {
  const model = modelOf([member('a'), member('b')])
  const [first, second, third] = [model.expect(), model.expect(), model.expect()]
  second(snapshot([member('a')]))
  first(snapshot([member('a'), member('b')]))
  assert.deepEqual([...model.members.keys()], ['a'])
  model.reset()
  third(snapshot([member('a')]))
  assert.equal(model.members.size, 0)
})

test('members that die together share a line', () => {
  const model = modelOf([member('a'), member('b'), member('c'), member('d')])
  model.apply(changed(member('b', { status: 'dead' })), NOW)
  model.apply(changed(member('c', { status: 'suspected' })), NOW + 500)
  model.apply(changed(member('c', { status: 'dead' }), 'suspected'), NOW + 1000)
  model.apply(changed(member('d', { status: 'dead' })), NOW + 9000)
  assert.deepEqual(lines(model), ['b and c are dead', 'c does not answer', 'd is dead'])
})

test('it is known since when a member leads, also after a reload', () => {
  const model = new Model()
  const since = NOW - HOUR_MILLIS
  const leader = member('b', { rank: 'leader' })
  model.expect()(snapshot([member('a'), leader], { leader, since }))
  model.apply({ kind: 'leader', leader, term: 7, scope: null }, NOW)
  assert.equal(model.leader?.since, since, 'the stream begins with the present leader')
  model.apply({ kind: 'leader', leader: member('a', { rank: 'leader' }), term: 9, scope: null }, NOW)
  assert.equal(model.leader?.since, null, 'an event does not say when the election was')
  model.expect()(snapshot([member('a'), leader], { leader: member('a'), since: NOW - 20_000 }))
  assert.equal(model.leader?.since, NOW - 20_000)
  assert.equal(model.members.get('b')?.rank, 'normal')
  assert.ok(model.leads)
})

test('events that the page does not know change nothing', () => {
  const model = modelOf([member('a')])
  model.apply(/** @type {any} */ ({ kind: 'state', node: null, id: 1 }), NOW)
  assert.deepEqual([model.members.size, lines(model)], [1, []])
})

test('one-way links are known after a reload, and newer events count', () => {
  const model = new Model()
  const members = [member('a'), member('b'), member('c')]
  model.expect()(snapshot(members, { links: { b: 'inbound', c: 'outbound' } }))
  assert.deepEqual([...model.links.keys()], ['b', 'c'])
  const receive = model.expect()
  model.apply({ kind: 'link', node: member('b'), direction: 'both' }, NOW)
  receive(snapshot(members, { links: { b: 'inbound' } }))
  assert.deepEqual([...model.links.keys()], [])
})

test('a member can have the name of a property of every object', () => {
  const model = modelOf(['constructor', 'toString', '__proto__'].map((name) => member(name)))
  assert.deepEqual([model.members.size, titles(model)], [3, []])
})

test('without a stream, the timeline has the differences between snapshots', () => {
  const model = modelOf([member('a'), member('b')])
  const c = member('c', { generation: Date.now() })
  const next = snapshot([member('a'), member('b', { status: 'dead' }), c], { leader: member('a') })
  for (let poll = 0; poll < 2; poll++) model.expect()(next)
  date(model, 'b', NOW)
  assert.deepEqual(lines(model), ['b is dead', 'c started', 'a leads now'])
})

test('the leader of another datacenter is not the leader of this node', () => {
  const model = modelOf([member('a', { datacenter: 1 }), member('b', { datacenter: 2 })])
  model.apply({ kind: 'leader', leader: member('b', { datacenter: 2, rank: 'leader' }), term: 9, scope: 2 })
  assert.equal(model.leader, null)
  assert.deepEqual(lines(model), ['b leads datacenter 2 now'])
})

test('the timeline begins with what happened before', () => {
  const now = Date.now()
  const dead = member('b', { status: 'dead', generation: now - 9 * HOUR_MILLIS })
  const model = modelOf([member('a'), dead, member('c', { generation: now - 600_000 })])
  model.apply(changed(member('a', { status: 'suspected' })), now)
  model.apply(changed(member('d'), 'unknown'), now)
  date(model, 'b', now - 60_000)
  assert.deepEqual(lines(model), ['c started', 'b is dead', 'a does not answer', 'd joined'])
  assert.deepEqual([model.since.get('b'), model.history.entries[1]?.at], [now - 60_000, now - 60_000])
})

test('a flood of messages leaves the deaths in the timeline', () => {
  const model = modelOf([member('a'), member('b')])
  model.apply(changed(member('b', { status: 'dead' })))
  for (let index = 0; index < 2000; index++) {
    model.apply({ kind: 'broadcast', origin: member('a'), index, label: '', bytes: '', text: `${index}` })
  }
  assert.equal(model.history.entries.length, 400)
  assert.equal(lines(model)[0], 'b is dead')
  assert.equal(model.history.entries.at(-1)?.payload, '1999')
})

test('a finding gets a tone, a filter and whole names', () => {
  const name = 'x'.repeat(100)
  const model = modelOf([member('a'), member(name)])
  /** @type {Finding[]} */
  const findings = [{ check: 'dead', state: 'problem', title: `${name} is dead`, detail: '' }]
  const title = `${name} is dead`
  assert.deepEqual(headlines(findings, model), [{ tone: 'bad', title, detail: '', status: 'dead' }])
})

test('an event keeps the groups that a program does not read', () => {
  const model = modelOf([member('a'), member('b', { stuck_groups: ['chat'] })])
  model.apply({ kind: 'node', node: member('b', { tags: { role: 'api' } }) })
  assert.deepEqual(model.members.get('b')?.stuck_groups, ['chat'])
})

test('a handover is no problem and one line, and a longer gap is shown', () => {
  const model = modelOf([member('a'), member('b')], { leader: member('a'), since: NOW, quorum: quorum() })
  /** @type {(name: string, at: number) => void} */
  const lead = (name, at) =>
    model.apply({ kind: 'leader', leader: name ? member(name) : null, term: at, scope: null }, at)
  /** @type {Finding[]} */
  const findings = [{ check: 'leader', state: 'problem', title: 'Nobody leads', detail: '' }]
  const now = Date.now()
  lead('', now - 9000)
  assert.deepEqual(titles(model, findings), ['Nobody leads'])
  lead('b', now - 5000)
  lead('', now + 60_000)
  assert.deepEqual(titles(model, findings), ['The leader is changing'])
  lead('a', now + 60_300)
  assert.deepEqual(lines(model), ['a leads now', 'Nobody leads', 'b leads now', 'a leads now'])
})
