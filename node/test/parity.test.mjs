// The package against include/seafoam-api.json: nothing missing, nothing extra, no other value.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'

import seafoam, * as exported from 'seafoam'

import { camel, cluster, handleOf, manifest, nameOf, native, publish, testWithNode } from './helpers.mjs'

const { Batch, Block } = (await import('../lib/decode.js')).default
const { NODE_ADDRESS, NODE_NAME, NODE_STATUS, NODE_TAGS } = (await import('../lib/layout.js')).default
const { configKeys, statNames } = (await import('../lib/tables.js')).default

const declarations = [
  'index.d.ts',
  ...readdirSync(new URL('../types/', import.meta.url)).map((name) => `types/${name}`),
]
  .map((name) => readFileSync(new URL(`../${name}`, import.meta.url), 'utf8'))
  .join('\n')

/** The body of a declaration, from its head to the brace that ends it. */
function body(head) {
  const start = declarations.indexOf(head)
  assert.notEqual(start, -1, `no declaration begins with ${head}`)
  return declarations.slice(start, declarations.indexOf('\n}', start))
}

/** Names of the members of an interface, in order. */
const members = (head) => [...body(head).matchAll(/^ {2}(?:readonly )?(\w+)\??: /gm)].map((match) => match[1])
const namesOf = (rows) => rows.map((row) => camel(row.name))

/** The fields of each snapshot. What is a method of a node in other languages is a field here. */
const snapshots = {
  ...manifest,
  node_fields: [
    ...manifest.node_fields,
    { name: 'tls_identity', shape: 'text or none' },
    { name: 'is_healthy', shape: 'bool' },
  ],
}

const sorted = (names) => [...names].sort()

const vocabularies = {
  NodeStatus: 'node_statuses',
  NodeRank: 'node_ranks',
  EventKind: 'event_kinds',
  ErrorCode: 'error_codes',
  LogLevel: 'log_levels',
  ValidityState: 'validity_states',
  ValidityBasis: 'validity_bases',
  TermQuality: 'term_qualities',
  LinkDirection: 'link_directions',
  Profile: 'profiles',
  LeaderScope: 'leader_scopes',
  Hint: 'hints',
  JoinReason: 'join_reasons',
  MapEventKind: 'map_event_kinds',
}

test('every list of the manifest is checked here', () => {
  const checked = [
    ...Object.values(vocabularies),
    'cluster_calls',
    'config_keys',
    'constants',
    'group_calls',
    'job_calls',
    'join_failure_fields',
    'joined_fields',
    'key_info_fields',
    'keyring_calls',
    'lease_fields',
    'limits',
    'map_calls',
    'member_keys_fields',
    'node_fields',
    'process_calls',
    'receipt_fields',
    'setters',
    'stats',
    'validity_fields',
    'version',
    'why_fields',
  ]
  assert.deepEqual(sorted(Object.keys(manifest)), sorted(checked))
})

for (const [name, list] of Object.entries(vocabularies)) {
  test(`${name} has the words and numbers of ${list}`, () => {
    const expected = Object.fromEntries(manifest[list].map((row) => [row.name.toUpperCase(), row.number]))
    assert.deepEqual({ ...seafoam[name] }, expected)
    assert.ok(Object.isFrozen(seafoam[name]))
  })
}

test('constants and version', () => {
  for (const [name, value] of Object.entries(manifest.constants)) {
    assert.equal(seafoam[name], value)
    assert.match(declarations, new RegExp(`export declare const ${name}: ${value}\\n`))
  }
  assert.equal(seafoam.version, manifest.version)
  const pack = JSON.parse(readFileSync(new URL('../package.json', import.meta.url)))
  assert.equal(pack.version, manifest.version)
})

test('configuration keys with what they take', () => {
  assert.deepEqual([...configKeys.keys()], namesOf(manifest.config_keys))
  for (const row of manifest.config_keys) {
    for (const [column, value] of Object.entries(configKeys.get(camel(row.name)))) {
      assert.deepEqual(value, row[column], `${row.name}.${column}`)
    }
  }
})

test('a setter for each key that can be changed', () => {
  const setters = Object.getOwnPropertyNames(seafoam.Cluster.prototype).filter((name) =>
    /^set[A-Z]/.test(name),
  )
  const names = [...manifest.setters, ...manifest.cluster_calls].map((row) => row.name)
  const expected = new Set(names.filter((name) => name.startsWith('set_')).map(camel))
  assert.deepEqual(sorted(setters), sorted(expected))
  for (const { name } of manifest.setters) assert.match(declarations, new RegExp(`^  ${camel(name)}\\(`, 'm'))
})

test('every call, here and in the declarations', () => {
  const { prototype } = seafoam.Cluster
  // A job is an option here.
  for (const { name, waits } of manifest.cluster_calls.filter((row) => row.name !== 'job')) {
    const call = camel(name)
    const where = call === 'start' ? seafoam.Cluster : prototype
    assert.equal(typeof where[call], 'function', `Cluster has ${call}`)
    const declared = body('export declare class Cluster {').match(
      new RegExp(`^  (?:static )?${call}[(<][^]*?\\): ?(.+)$`, 'm'),
    )
    assert.ok(declared, `Cluster.${call} is declared`)
    // `runAsLeader` throws synchronously, and returns a promise of its end.
    const isPromise = waits || call === 'runAsLeader'
    assert.equal(declared[1].startsWith('Promise<'), isPromise, `${call} waits or does not`)
    assert.equal(
      where[call].constructor.name === 'AsyncFunction',
      waits,
      `${call} returns a promise or does not`,
    )
  }
  for (const { name } of manifest.process_calls) {
    assert.notEqual(seafoam[camel(name)], undefined)
    assert.match(declarations, new RegExp(`export declare (function|const) ${camel(name)}\\b`))
  }
})

testWithNode('every call of the keyring, here and in the declarations', async (one) => {
  const keyring = one.keyring()
  // `use` is no reserved word here.
  const calls = manifest.keyring_calls.map(({ name }) => (name === 'use_key' ? 'use' : camel(name)))
  const made = Object.getOwnPropertyNames(Object.getPrototypeOf(keyring))
  assert.deepEqual(sorted(made.filter((name) => name !== 'constructor')), sorted(calls))
  for (const call of calls) assert.match(body('export interface Keyring {'), new RegExp(`^  ${call}\\(`, 'm'))
  assert.deepEqual(members('export interface KeyInfo {'), namesOf(manifest.key_info_fields))
  assert.deepEqual(members('export interface MemberKeys {'), namesOf(manifest.member_keys_fields))
})

testWithNode('every call of a group, here and in the declarations', async (one) => {
  const group = one.group('parity')
  const ofLanguage = ['constructor', 'serve', 'requestEvent', 'requestSubjectEvent']
  const calls = namesOf(manifest.group_calls)
  const made = Object.getOwnPropertyNames(Object.getPrototypeOf(group))
  assert.deepEqual(sorted(made.filter((name) => !ofLanguage.includes(name))), sorted(calls))
  for (const { name, waits } of manifest.group_calls) {
    const declared = body('export interface Group {').match(
      new RegExp(`^  ${camel(name)}\\([^]*?\\): ?(.+)$`, 'm'),
    )
    assert.ok(declared, `Group.${name} is declared`)
    assert.equal(declared[1].startsWith('Promise<'), waits, `${name} waits or does not`)
  }
})

testWithNode('every call of a map, here and in the declarations', async (one) => {
  const made = Object.getOwnPropertyNames(Object.getPrototypeOf(one.map('parity')))
  const calls = made.filter((name) => !['constructor', 'name', 'watch'].includes(name))
  assert.deepEqual(sorted(calls), sorted(manifest.map_calls.map(({ name }) => name)))
  for (const { name, waits } of manifest.map_calls) {
    const signature = new RegExp(`^  ${name}[(<][^]*?\\): (.+)$`, 'm')
    assert.equal(body('export interface SharedMap {').match(signature)[1].startsWith('Promise<'), waits, name)
  }
})

testWithNode('every call of a job takes the option job', async (one) => {
  for (const { name } of manifest.job_calls) {
    const refused = { code: 'invalid_config', message: /two words/ }
    assert.throws(() => one[camel(name)]({ job: 'two words' }), refused, name)
    assert.match(declarations, new RegExp(`^  ${camel(name)}\\(options\\?: (Job|Leadership)Options\\)`, 'm'))
  }
})

test('no call but those of the manifest and of the language', () => {
  const ofLanguage = [
    ...['constructor', 'on', 'once', 'off', 'addListener', 'removeListener'],
    ...['ref', 'unref'],
  ]
  const known = namesOf([...manifest.cluster_calls, ...manifest.setters])
  const names = Object.getOwnPropertyNames(seafoam.Cluster.prototype)
  assert.deepEqual(
    names.filter((name) => !known.includes(name) && !ofLanguage.includes(name)),
    [],
  )
})

test('both module systems export the same', async () => {
  const { createRequire } = await import('node:module')
  const required = createRequire(import.meta.url)('seafoam')
  const { default: all, ...named } = exported
  assert.equal(all, required)
  assert.deepEqual(sorted(Object.keys(named)), sorted(Object.keys(required)))
  assert.equal(named.SeafoamError, required.SeafoamError)
})

test('statistics', () => {
  assert.deepEqual(statNames, namesOf(manifest.stats))
})

test('fields of snapshots are declared', () => {
  for (const [head, list] of [
    ['export interface Node {', 'node_fields'],
    ['export interface Validity {', 'validity_fields'],
    ['export interface Lease {', 'lease_fields'],
    ['export interface Why {', 'why_fields'],
    ['export interface Receipt {', 'receipt_fields'],
    ['export interface Joined {', 'joined_fields'],
    ['export interface JoinFailure {', 'join_failure_fields'],
  ]) {
    assert.deepEqual(members(head), namesOf(snapshots[list]))
  }
})

test('fields of events are declared', () => {
  for (const { name, fields } of manifest.event_kinds) {
    if (name === 'validity') {
      assert.match(
        declarations,
        /export interface ValidityEvent extends Validity \{\n(?: {2}\/\*\* .*\n)? {2}readonly type: 'validity'\n\}/,
      )
      assert.deepEqual(fields, manifest.validity_fields)
      continue
    }
    const head = `export interface ${name[0].toUpperCase()}${camel(name).slice(1)}Event {`
    const own = namesOf(fields).includes('error') ? ['failure'] : []
    assert.deepEqual(members(head), ['type', ...namesOf(fields), ...own])
    assert.match(body(head), new RegExp(`readonly type: '${name}'`))
  }
})

/** What a value of a shape of the manifest is in JavaScript. */
function isOf(shape, value) {
  const vocabulary = vocabularies[shape]
  if (vocabulary) return manifest[vocabulary].some((row) => row.name === value)
  if (shape.endsWith(' or none') && value === null) return true
  if (shape.startsWith('list of '))
    return Array.isArray(value) && value.every((item) => isOf(shape.replace('list of ', ''), item))
  switch (shape.replace(' or none', '')) {
    case 'text':
      return typeof value === 'string'
    case 'bytes':
      return Buffer.isBuffer(value)
    case 'bool':
      return typeof value === 'boolean'
    case 'f64':
      return typeof value === 'number'
    case 'u8':
    case 'u16':
    case 'u32':
    case 'u64':
      return Number.isSafeInteger(value) && value >= 0
    case 'Node':
      return Object.isFrozen(value) && typeof value.name === 'string'
    case 'map of text to text':
      return typeof value === 'object' && Object.values(value).every((item) => typeof item === 'string')
  }
  throw new Error(`no check for the shape ${shape}`)
}

function assertFields(value, fields, what) {
  assert.deepEqual(Object.keys(value), namesOf(fields), what)
  for (const { name, shape } of fields) {
    assert.ok(
      isOf(shape, value[camel(name)]),
      `${what}.${camel(name)} is ${shape}: ${String(value[camel(name)])}`,
    )
  }
}

testWithNode('an event of each kind arrives with all fields', async (one) => {
  const batch = new Batch(new Block(native.sampleEvents(handleOf(one))))
  for (const { name, fields } of manifest.event_kinds) {
    const { type, ...event } = batch.next()
    assert.equal(type, name)
    assertFields(event, fields, name)
  }
  assert.equal(batch.left, 0)
})

testWithNode('a batch reuses the node of an earlier one only if they are equal', async (one) => {
  one.setTag('role', 'api')
  const sample = native.sampleEvents(handleOf(one))
  const alone = (buffer) => new Batch(new Block(buffer))
  const afterSample = (buffer) => {
    const block = new Block(Buffer.concat([Buffer.alloc(3), sample, buffer]))
    return [3, 3 + sample.length].map((start) => new Batch(block, start).nodeAt(0))
  }
  assert.equal(...afterSample(sample))

  const batch = alone(sample)
  const fields = [4, 8, 16, 31, 36, 64, 68, 72, 78, 80, 81, 87].map((at) => batch.nodesAt + at)
  const lastByte = (at) => batch.u32(batch.nodesAt + at) + batch.u32(batch.nodesAt + at + 4) - 1
  for (const at of [...fields, ...[NODE_NAME, NODE_ADDRESS, NODE_TAGS].map(lastByte)]) {
    const changed = Buffer.from(sample)
    changed[at] ^= 1
    const [first, second] = afterSample(changed)
    assert.notDeepEqual(second, first, `byte ${at}`)
    assert.deepEqual(second, alone(changed).nodeAt(0), `byte ${at}`)
  }
})

testWithNode('a node is healthy while it is alive or suspected', async (one) => {
  const sample = Buffer.from(native.sampleEvents(handleOf(one)))
  const isHealthy = ({ number }) => {
    const batch = new Batch(new Block(sample))
    sample.set(new Uint8Array(Int32Array.of(number).buffer), batch.nodesAt + NODE_STATUS)
    return batch.nodeAt(0).isHealthy
  }
  assert.deepEqual(namesOf(manifest.node_statuses.filter(isHealthy)), ['alive', 'suspected'])
})

testWithNode('the values of the sample events', async (one) => {
  const batch = new Batch(new Block(native.sampleEvents(handleOf(one))))
  const events = Object.fromEntries(
    manifest.event_kinds.map(() => batch.next()).map((event) => [event.type, event]),
  )
  const { name } = one.localNode()
  assert.equal(events.status.node.name, name)
  assert.deepEqual(
    [events.status.status, events.status.previous, events.status.source],
    ['dead', 'suspected', 'witness'],
  )
  assert.deepEqual([events.broadcast.index, events.broadcast.label], [2 ** 32 - 1, '127.0.0.1:1:4294967295'])
  assert.deepEqual([...events.broadcast.bytes], [0, 255])
  assert.equal(events.message.bytes.length, 0)
  assert.deepEqual(
    [events.leader.leader.name, events.leader.term, events.leader.scope],
    [name, 2 ** 53 - 1, 7],
  )
  const { type, ...validity } = events.validity
  assert.deepEqual(validity, {
    state: 'invalid',
    basis: 'listed',
    seen: ['one'],
    needed: 3,
    missing: ['two', 'three'],
  })
  assert.equal(events.conflict.otherAddress, '127.0.0.1:2')
  assert.equal(events.link.direction, 'outbound')
  assert.equal(events.merged.members, 4)
  assert.deepEqual([events.datacenter.number, events.datacenter.lost], [9, true])
  assert.equal(events.lagged.missed, 2 ** 40)
  assert.match(events.closed.error, /internal.*sample/)
})

testWithNode('snapshots carry every field', async (one) => {
  assertFields(one.localNode(), snapshots.node_fields, 'node')
  assertFields(one.validity(), manifest.validity_fields, 'validity')
  assertFields(one.why(one.localNode()), manifest.why_fields, 'why')
  assertFields(await one.broadcastWithReceipt('x'), manifest.receipt_fields, 'receipt')
  assert.deepEqual(Object.keys(one.stats()), namesOf(manifest.stats))
})

testWithNode('every configuration value can be read', async (one) => {
  for (const key of configKeys.keys()) assert.notEqual(one.get(key), undefined, key)
  assert.equal(one.get('listenIp'), '127.0.0.1')
  assert.equal(one.get('multicastEnabled'), false)
  assert.equal(one.get('eventCapacity'), 1024)
  assert.equal(one.get('name'), nameOf(one))
  assert.equal(one.get('stateDir'), null)
  assert.deepEqual(one.get('initialHosts'), [])
  assert.deepEqual(one.get('tags'), {})
})

test('IPv6 addresses are written as the engine writes them', async (t) => {
  const [one] = await cluster(t, 1, { listenIp: '::1' })
  const { ip, port, address } = one.localNode()
  assert.deepEqual([ip, address], ['::1', `[::1]:${port}`])
  const events = one.events({ kinds: ['broadcast'] })
  publish(one, 1, 1)
  const { value } = await events.next()
  assert.equal(value.label, `[::1]:${port}:0`)
  await events.return()
})
