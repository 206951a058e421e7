// Members, reasons and snapshots for the tests of the logic.

/** @type {(name: string, changes?: Partial<Member>) => Member} */
export const member = (name, changes = {}) => ({
  name,
  address: '10.0.0.1:9999',
  ip: '10.0.0.1',
  port: 9999,
  status: 'alive',
  rank: 'normal',
  is_lighthouse: false,
  datacenter: 255,
  generation: 1,
  incarnation: 0,
  ping_millis: 0.5,
  age_millis: 10,
  status_source: name,
  tags: {},
  ...changes,
})

/** @type {(changes?: Partial<Quorum>) => Quorum} */
export const quorum = (changes = {}) => ({
  state: 'valid',
  basis: 'listed',
  seen: ['a', 'b', 'c'],
  needed: 2,
  missing: [],
  ...changes,
})

/** @type {(members: Member[], changes?: Partial<Snapshot>) => Snapshot} */
export const snapshot = (members, changes = {}) => ({
  local: 'a',
  cluster: 'shop',
  hasPeers: true,
  broadcastBytes: 256,
  members,
  links: {},
  leader: null,
  since: null,
  quorum: quorum({ state: 'fallback', seen: [], needed: 0 }),
  ...changes,
})

/** @type {(node: Member, previous?: Status) => ClusterEvent} */
export const changed = (node, previous = 'alive') => ({
  kind: 'status',
  node,
  status: node.status,
  previous,
  source: 'a',
})

/** @type {(changes?: Partial<Why>) => Why} */
export const why = (changes = {}) => ({
  since_millis: 1000,
  source: 'b',
  witnesses: ['b', 'c'],
  own_ping_failed: true,
  own_health: 0,
  accuser: 'b',
  suspected_millis: 2000,
  heard_millis: 4000,
  witness_hints: ['gone', 'gone'],
  witness_millis: [1900, 1500],
  own_hint: 'none',
  helpers_failed: [],
  helpers_silent: [],
  stuck_groups: [],
  ...changes,
})
