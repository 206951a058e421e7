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
const lines = ({ entries }) => entries.map((entry) => list(entry.names) + predicate(entry))

/** @type {(model: Model, findings?: Finding[]) => string[]} */
const titles = (model, findings = []) => headlines(findings, model).map(({ title }) => title)

test('the present state, with which a stream begins, is no news', () => {
  const model = modelOf([member('a'), member('b')], { leader: member('b'), quorum: quorum() })
  for (const name of ['a', 'b']) model.apply(changed(member(name), 'unknown'))
  model.apply({ kind: 'leader', leader: member('b'), term: 7, scope: null })
  model.apply({ kind: 'validity', validity: quorum() })
  assert.deepEqual(lines(model), [])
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
  assert.equal(lines(model).length, 1)
})

test('what changed while the page was away is news', () => {
  const model = modelOf([member('a'), member('b')])
  model.apply(changed(member('b', { status: 'dead' }), 'unknown'))
  assert.deepEqual(lines(model), ['b is dead'])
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
  const next = snapshot([member('a'), member('b', { status: 'dead' }), member('c')], { leader: member('a') })
  for (let poll = 0; poll < 2; poll++) {
    model.expect()(next)
  }
  assert.deepEqual(lines(model), ['b is dead', 'c joined', 'a leads now'])
})

test('the leader of another datacenter is not the leader of this node', () => {
  const model = modelOf([member('a', { datacenter: 1 }), member('b', { datacenter: 2 })])
  model.apply({ kind: 'leader', leader: member('b', { datacenter: 2, rank: 'leader' }), term: 9, scope: 2 })
  assert.equal(model.leader, null)
  assert.deepEqual(lines(model), ['b leads datacenter 2 now'])
})

test('the timeline begins with what happened before', () => {
  const dead = member('b', { status: 'dead', generation: NOW - 9 * HOUR_MILLIS })
  const started = member('c', { generation: NOW - 600_000 })
  const model = modelOf([member('a'), dead, started])
  model.apply(changed(member('a', { status: 'suspected' })), NOW)
  model.recall(new Map([['b', NOW - 60_000]]), NOW)
  assert.deepEqual(lines(model), ['c joined', 'b is dead', 'a does not answer'])
  assert.deepEqual([model.since.get('b'), model.entries[1]?.at], [NOW - 60_000, NOW - 60_000])
})

test('a flood of messages leaves the deaths in the timeline', () => {
  const model = modelOf([member('a'), member('b')])
  model.apply(changed(member('b', { status: 'dead' })))
  for (let index = 0; index < 2000; index++) {
    model.apply({ kind: 'broadcast', origin: member('a'), index, label: '', bytes: '', text: `${index}` })
  }
  assert.equal(model.entries.length, 400)
  assert.equal(lines(model)[0], 'b is dead')
  assert.equal(model.entries.at(-1)?.payload, '1999')
})

test('a finding gets a tone, a filter and short names', () => {
  const name = 'x'.repeat(100)
  const model = modelOf([member('a'), member(name)])
  /** @type {Finding[]} */
  const findings = [{ check: 'dead', state: 'problem', title: `${name} is dead`, detail: '' }]
  const title = `${list([name])} is dead`
  assert.deepEqual(headlines(findings, model), [{ tone: 'bad', title, detail: '', status: 'dead' }])
})

test('an event keeps the groups that a program does not read', () => {
  const model = modelOf([member('a'), member('b', { stuck_groups: ['chat'] })])
  model.apply({ kind: 'node', node: member('b', { tags: { role: 'api' } }) })
  assert.deepEqual(model.members.get('b')?.stuck_groups, ['chat'])
})

test('a handover is no problem and one line, and a longer gap is shown', () => {
  const model = modelOf([member('a'), member('b')], { leader: member('a'), quorum: quorum() })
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
  assert.deepEqual(lines(model), ['Nobody leads', 'b leads now', 'a leads now'])
})
