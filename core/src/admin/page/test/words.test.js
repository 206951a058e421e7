import assert from 'node:assert/strict'
import test from 'node:test'
import { tagChanges } from '../dialogs.js'
import { matcher, readFilter, writeFilter } from '../filter.js'
import { groupings, groupOf } from '../grouping.js'
import { versions } from '../versions.js'
import { explain, verdict } from '../why.js'
import { count, describe, duration, list, predicate, roundTrip } from '../words.js'
import { changed, member, quorum, why } from './samples.js'

/** @type {(event: ClusterEvent, before?: Member) => string | null} */
function told(event, before) {
  const words = describe(event, before)
  return words && list(words.names) + predicate({ ...words, id: 1, at: 0, isLate: false, kind: event.kind })
}

test('numbers have their nouns and units', () => {
  assert.deepEqual([count(1, 'member'), count(2, 'member')], ['1 member', '2 members'])
  assert.deepEqual([900, 59_000, 61_000, 7_300_000, 200_000_000].map(duration), [
    '1 s',
    '59 s',
    '1 min',
    '2 h',
    '2 d',
  ])
  assert.deepEqual([-1, -2, 0.314, 12.34, 250.4].map(roundTrip), [
    '–',
    'timed out',
    '0.31 ms',
    '12.3 ms',
    '250 ms',
  ])
})

test('a long list is cut, but never for a single name', () => {
  assert.equal(list(['a']), 'a')
  assert.equal(list(['a', 'b']), 'a and b')
  assert.equal(list(['a', 'b', 'c', 'd']), 'a, b, c and d')
  assert.equal(list(['a', 'b', 'c', 'd', 'e']), 'a, b, c and 2 others')
})

test('a status is told by what it was before', () => {
  const node = member('db-1', { generation: 5 })
  assert.equal(told(changed({ ...node, status: 'dead' })), 'db-1 is dead')
  assert.equal(told(changed(node)), 'db-1 joined')
  assert.equal(told(changed(node), { ...node, status: 'suspected' }), 'db-1 answers again')
  assert.equal(told(changed(node), { ...node, status: 'dead' }), 'db-1 is back')
  assert.equal(told(changed(node), { ...node, status: 'dead', generation: 4 }), 'db-1 restarted')
})

test('a change of a member names only what changed', () => {
  const node = member('db-1', { tags: { role: 'db' } })
  assert.equal(told({ kind: 'node', node }, node), null)
  assert.equal(told({ kind: 'node', node }, { ...node, tags: {} }), 'db-1 has the tags role=db')
  assert.equal(told({ kind: 'node', node }, { ...node, address: 'x:1' }), 'db-1 moved to 10.0.0.1:9999')
})

test('every other kind of event has its sentence', () => {
  const node = member('db-1')
  assert.equal(told({ kind: 'leader', leader: node, term: 1, scope: 2 }), 'db-1 leads datacenter 2 now')
  assert.equal(told({ kind: 'leader', leader: null, term: 1, scope: null }), 'Nobody leads')
  assert.match(
    told({ kind: 'validity', validity: quorum({ state: 'invalid', seen: ['a'], missing: ['d'] }) }) ?? '',
    /lost.*Missing: d/,
  )
  assert.match(told({ kind: 'conflict', node, other_address: 'x:1' }) ?? '', /two running nodes.*x:1/)
  assert.match(
    told({ kind: 'link', node, direction: 'outbound' }) ?? '',
    /db-1 receives .* its own do not arrive/,
  )
  assert.match(told({ kind: 'merged', members: 4 }) ?? '', /4 members returned/)
  assert.equal(told({ kind: 'datacenter', number: 3, lost: true }), 'Datacenter 3 is lost')
  assert.match(told({ kind: 'lagged', missed: 7 }) ?? '', /missed 7 events/)
  assert.ok(!told({ kind: 'lagged', missed: 0 }))
  assert.equal(
    told({ kind: 'closed', error: { code: 'conflict', message: 'another node has this name' } }),
    'This node has closed: another node has this name',
  )
  assert.equal(told(/** @type {any} */ ({ kind: 'of a later version' })), null)
})

test('a payload is text, or its length', () => {
  const event = { kind: /** @type {const} */ ('message'), sender: member('b'), bytes: 'AAECAw==' }
  assert.equal(describe(event)?.payload, '4 bytes, not text')
  assert.equal(describe({ ...event, text: '<b>hi</b>' })?.payload, '<b>hi</b>')
})

test('the finding of most members counts', () => {
  assert.equal(verdict(['none', 'none']), 'none')
  assert.equal(verdict(['gone', 'silent', 'silent']), 'silent')
  assert.equal(verdict(['silent', 'gone']), 'gone')
})

test('the reason of a death leads from the last packet to the verdict', () => {
  const { cause, advice, steps, own, doubt } = explain(member('d', { status: 'dead' }), why(), 'a', 10_000)
  assert.match(cause, /process has ended/)
  assert.match(advice, /log on 10\.0\.0\.1/)
  assert.deepEqual(
    steps.map(({ at }) => at),
    [6000, 8000, 8100, 8500, 9000],
  )
  assert.match(steps[0]?.text ?? '', /Last packet/)
  assert.match(steps.at(-1)?.text ?? '', /declared dead, first by b/)
  assert.equal(own, 'The pings of a failed.')
  assert.equal(doubt, '')
})

test('another key is the cause, unless the process is gone', () => {
  const dead = member('d', { status: 'dead', key_mismatch: 'd encrypts with key 1a2b' })
  assert.match(explain(dead, why({ witness_hints: ['hung'] }), 'a').cause, /key 1a2b/)
  assert.match(explain(dead, why(), 'a').cause, /process has ended/)
})

test('a suspicion is not called a death, and doubts about this node are named', () => {
  const reason = why({ own_health: 5, helpers_silent: ['c'], own_ping_failed: false })
  const { steps, own, doubt } = explain(member('d', { status: 'suspected' }), reason, 'a')
  assert.ok(!steps.some(({ text }) => text.includes('dead')))
  assert.equal(own, 'No ping of a has failed.')
  assert.match(doubt, /a may have a problem of its own.*5 of 8.*c did not answer/)
})

test('the filter survives in the address of the page', () => {
  const filter = {
    search: 'role=db 10.0',
    status: /** @type {const} */ ('dead'),
    by: 'tag:zone',
    group: 'zone=eu-1',
    member: 'a b&c',
  }
  assert.deepEqual(readFilter(writeFilter(filter)), filter)
  assert.equal(writeFilter(readFilter('')), '')
  assert.deepEqual(readFilter('?status=ill&by=constructor&group=a'), readFilter(''))
})

test('all words of a search must occur in name, address or tags', () => {
  const node = member('db-1', { tags: { role: 'Store' }, datacenter: 3 })
  const shows = (/** @type {string} */ query) => matcher(readFilter(query))(node)
  assert.ok(shows('?q=DB role=store 10.0'))
  assert.ok(!shows('?q=db role=api'))
  assert.ok(shows('?status=alive'))
  assert.ok(!shows('?status=dead'))
})

test('a search combines status, tags and the process', () => {
  const about = {
    program: 'shop 2',
    language: 'go',
    version: '0.2.0',
    host: 'rack7',
    pid: 41,
    started_millis: 1,
  }
  const all = [
    member('a', { status: 'dead', tags: { zone: 'eu-1' } }),
    member('b', { status: 'dead', tags: { zone: 'eu-2' }, about }),
    member('deadline', { tags: { zone: 'eu-1' } }),
  ]
  const found = (/** @type {string} */ query) =>
    all.filter(matcher(readFilter(query))).map(({ name }) => name)
  assert.deepEqual(found('?q=eu-1 dead'), ['a'])
  assert.deepEqual(found('?q=rack7 shop'), ['b'])
  assert.deepEqual(found('?by=tag:zone&group=zone=eu-1'), ['a', 'deadline'])
})

test('members without datacenters are grouped by a tag that divides them', () => {
  const all = Array.from({ length: 20 }, (_, n) =>
    member(`m${n}`, { tags: { id: `${n}`, env: 'live', role: `r${n % 2}`, zone: `eu-${n % 3}` } }),
  )
  assert.equal(groupings(all).usual, 'tag:zone')
  assert.equal(groupings(all.slice(0, 5)).usual, 'none')
  assert.equal(groupings([...all, member('d', { datacenter: 1 })]).usual, 'datacenter')
  assert.equal(groupOf('tag:constructor', member('a')), 'Without constructor')
})

test('versions are counted while those of running members differ', () => {
  const of = (/** @type {string} */ version) => member('a', { tags: { version } })
  assert.deepEqual(versions([of('1'), { ...of('0'), status: 'dead' }, member('b')]), [])
  const [found] = versions([of('1'), of('2'), of('2')])
  assert.equal(found?.counts.join(' '), 'version=2,2 version=1,1')
})

test('only touched tags are changed', () => {
  const old = { role: 'db', version: '1', flag: '', space: ' x ' }
  assert.deepEqual(tagChanges(old, 'flag\nrole=db\nspace= x \nversion=1'), {})
  assert.deepEqual(tagChanges(old, 'role=a=b\nspace= x \nversion=1\nnew\n\n'), {
    flag: null,
    role: 'a=b',
    new: '',
  })
  assert.deepEqual(tagChanges({}, ' zone = eu 1 '), { zone: 'eu 1' })
  assert.throws(() => tagChanges(old, 'a=1\na =2'), /"a" is the name of two tags/)
  assert.throws(() => tagChanges(old, 'a=1,2'), /"a=1,2".*comma/)
  assert.throws(() => tagChanges(old, '=1'), /name/)
  assert.throws(() => tagChanges(old, `a=${'x'.repeat(511)}`), /512 bytes/)
})
