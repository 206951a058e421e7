// One reader of the scenario list (testing/scenarios/README.md has its rules).

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as joinPath } from 'node:path'

import { Cluster, SeafoamError } from 'seafoam'

import { camel, manifest, STORE_DIR, turns, until, within } from './helpers.mjs'
import { StoryHandler } from './story-handler.mjs'

export const list = JSON.parse(
  readFileSync(new URL('../../testing/scenarios/scenarios.json', import.meta.url)),
)
/** The time of all occurrences of tasks. */
const SCHEDULED = new Date()
const deadlineMillis = list.deadline_millis
const keys = new Set(manifest.config_keys.map(({ name }) => name))

const LONGEST = 1024 // bytes of a payload that are written in full

/** A payload as the list writes it. */
const digits = (bytes) => (bytes.length > LONGEST ? `${bytes.length} bytes` : bytes.toString('hex') || '-')

const entryOf = ({ key, subject, node, value }) => `${key} ${subject} ${node.name} ${digits(value)}`
const hoursOf = ({ ttlMillis }) => Math.ceil((ttlMillis ?? 0) / 3_600_000)
const infoLine = ({ name, entries, bytes, maxBytes, copies, hasCopy, resets, problem }) =>
  [name, entries, bytes, maxBytes, copies.length, hasCopy, resets, problem !== null].join(' ')
const codeOf = (error) => error.split(':')[0]
const namesOf = (nodes) => nodes.map(({ name }) => name)

/** The end of a line: the headers, or the sender in `lagged`. */
function endingOf({ type, sender, headers = {} }) {
  const pairs = Object.entries(headers).map((pair) => pair.join('='))
  const ending = type === 'lagged' ? sender?.name : pairs.sort().join(',')
  return ending ? ` ${ending}` : ''
}

/** An event as the list writes it, or null for kinds that it leaves out. Work has a line for each key. */
function lineOf(event) {
  switch (event.type) {
    case 'status':
      return `status ${event.node.name} ${event.previous}>${event.status}`
    case 'broadcast':
      return `broadcast ${event.origin.name} ${digits(event.bytes)}`
    case 'message':
      return `message ${event.sender.name} ${digits(event.bytes)}`
    case 'request':
      return `request ${event.sender.name} ${digits(event.bytes)}`
    case 'subject_message':
    case 'subject_request':
      return `${event.type} ${event.sender.name} ${event.subject} ${digits(event.bytes)}`
    case 'presence':
      return `presence ${entryOf(event)} ${event.joined ? 'joined' : 'gone'}`
    case 'answer':
      return `answer ${event.node.name} ${event.error === null ? digits(event.bytes) : codeOf(event.error)}`
    case 'state':
      return `state ${event.node?.name ?? '-'} ${digits(event.bytes)}`
    case 'work': {
      const removed = event.removed.map((key) => `work ${key} removed`)
      return [...event.added.map((key) => `work ${key} added`), ...removed].join('\n')
    }
    case 'member':
      return `member ${event.node.name} ${event.joined ? 'joined' : 'gone'}`
    case 'node': {
      const tags = Object.entries(event.node.tags).map(([name, value]) => `${name}=${value}`)
      return `node ${event.node.name} ${tags.sort().join(',') || '-'}`
    }
    case 'conflict':
      return `conflict ${event.node.name}`
    case 'datacenter':
      return `datacenter ${event.number} ${event.lost ? 'lost' : 'back'}`
    case 'validity': {
      const lists = event.state === 'invalid' ? ` ${event.seen} ${event.missing}` : ''
      return `validity ${event.basis} ${event.state} ${event.needed}${lists}`
    }
    case 'leader':
      return `leader ${event.leader?.name ?? '-'}`
    case 'lagged':
      return `lagged ${event.missed}`
    case 'closed':
      return event.error === null ? 'closed' : `closed ${codeOf(event.error)}`
    default:
      return null
  }
}

/** Whom a line is about: LAGGED sorts before all nodes, CLOSED behind them. */
function topicOf(line) {
  const [kind, topic] = line.split(' ')
  return { lagged: '', closed: '~' }[kind] ?? topic
}

/** Removes the lines that depend on timing, and groups the others by topic. */
export function normalised(lines) {
  const held = new Map()
  const kept = []
  for (const line of lines) {
    const [kind, topic, change] = line.split(' ')
    if (kind === 'validity' || kind === 'leader') continue
    if (kind !== 'status') {
      kept.push(line)
      continue
    }
    const [previous, now] = change.split('>')
    let before = previous
    if (previous === 'suspected') {
      before = held.get(topic) ?? previous
      held.delete(topic)
    }
    if (now === 'suspected') held.set(topic, before)
    else if (now !== before) kept.push(`status ${topic} ${before}>${now}`)
  }
  // The sort is stable, and names are ASCII: by units is byte by byte.
  const [low, high] = [-1, 1]
  return kept.sort((a, b) => {
    const [one, other] = [topicOf(a), topicOf(b)]
    if (one === other) return 0
    return one < other ? low : high
  })
}

const NOTHING = Symbol('nothing came in time')

/** One subscription, what was read of it, and how far the steps have looked. */
class Stream {
  #events
  #seen = new Map()
  #reading = null
  #ended = false
  lines = []
  /** Id of the last event that the program can answer. */
  asked = 0

  constructor(events) {
    this.#events = events
  }

  /** Takes one event in if one comes before `late` resolves; whether there was one. */
  async read(late) {
    if (this.#ended) return false
    this.#reading ??= this.#events.next()
    const answer = await Promise.race([this.#reading, late.then(() => NOTHING)])
    if (answer === NOTHING) return false
    this.#reading = null
    this.#ended = answer.done
    if (answer.done) return false
    this.asked = answer.value.id ?? this.asked
    const line = lineOf(answer.value)?.concat(endingOf(answer.value)) ?? null
    if (line !== null) this.lines.push(...line.split('\n'))
    return true
  }

  /** Reads until something holds; whether it does. */
  async until(done) {
    let timer
    const late = new Promise((resolve) => {
      timer = setTimeout(resolve, deadlineMillis)
    })
    while (!done() && (await this.read(late)));
    clearTimeout(timer)
    return done()
  }

  /** Reads what is there already. */
  async rest() {
    while (await this.read(turns(5)));
  }

  /** Waits for a line behind the last one that was found about the same topic. */
  async find(line) {
    const topic = topicOf(line)
    const begin = this.#seen.get(topic) ?? 0
    const at = () => this.lines.indexOf(line, begin)
    if (!(await this.until(() => at() >= 0))) {
      assert.fail(`"${line}" did not come; seen: ${JSON.stringify(this.lines)}`)
    }
    this.#seen.set(topic, at() + 1)
  }
}

/** Answers as a stream, which has a last event. */
async function* withEnd(answers) {
  yield* answers
  yield { type: 'closed', error: null }
}

/** Names of a configuration as JavaScript writes them. */
const camelKeys = (config = {}) =>
  Object.fromEntries(Object.entries(config).map(([key, value]) => [camel(key), value]))

/** One scenario, from its first step to the comparison. */
export class Run {
  #group = `scenario-${randomUUID()}`
  #clusters = new Map()
  #addresses = new Map()
  #streams = new Map()
  #groups = new Map()
  #requests = new Map()
  #cancellers = new Map()
  #parts = new Map()
  #handlers = new Map()
  #tenures = new Map()
  #numbers = new Map()
  #maps = new Map()
  #watches = new Map()
  #disks = []

  constructor(scenario) {
    this.scenario = scenario
  }

  /** Makes every step, then compares. */
  async all() {
    try {
      for (const [index, step] of this.scenario.steps.entries()) await this.#step(index + 1, step)
      for (const [name, lines] of Object.entries(this.scenario.expect)) await this.#compare(name, lines)
    } finally {
      for (const cluster of this.#clusters.values()) await cluster.abort()
      for (const folder of this.#disks) rmSync(folder, { recursive: true })
    }
    for (const { serving } of this.#handlers.values()) await within('the end of serve', serving)
    for (const [name, stream] of this.#streams) {
      await stream.until(() => false)
      const closed = stream.lines.map((line) => line.startsWith('closed'))
      assert.equal(closed.indexOf(true), closed.length - 1, `${name} ended wrongly: ${stream.lines}`)
    }
    for (const [first, ...others] of this.scenario.same ?? []) {
      const { lines } = this.#streams.get(first)
      for (const name of others) assert.deepEqual(this.#streams.get(name).lines, lines, `${name}, ${first}`)
    }
  }

  async #compare(name, lines) {
    const stream = this.#streams.get(name)
    await stream.until(() => normalised(stream.lines).length >= lines.length)
    await stream.rest()
    assert.deepEqual(normalised(stream.lines), normalised(lines), name)
  }

  /** Makes one step; where it names an error, exactly that one must come. */
  async #step(number, step) {
    const at = `step ${number} ${JSON.stringify(step)}`
    let failure = null
    try {
      await this.#make(step)
    } catch (error) {
      if (!(error instanceof SeafoamError)) {
        error.message = `${at}: ${error.message}`
        throw error
      }
      failure = error
    }
    assert.equal(failure?.code, step.error, `${at}: ${failure ?? 'did not fail'}`)
    for (const said of step.says ?? []) {
      const text = keys.has(said) ? camel(said) : said
      const all = `${failure.message} [gone ${Number(failure.isMemberGone)}] [code ${failure.applicationCode ?? 0}]`
      assert.ok(all.includes(text), `${at}: "${all}" does not say "${text}"`)
    }
  }

  #make(step) {
    if (step.do === 'start') return this.#start(step)
    const node = this.#clusters.get(step.node)
    const group = this.#groups.get(step.on)
    const limit = { timeoutMillis: step.within_millis ?? deadlineMillis }
    const address = () => step.address ?? this.#addresses.get(step.target)
    const steps = {
      subscribe: () => this.#open(step.node, step.as, step),
      await: () => this.#streams.get(step.on).find(step.line),
      ready: () => (group ?? node).ready(step.members, step.valid ? { ...limit, valid: true } : limit),
      healthy: () => assert.deepEqual(namesOf(node.healthyNodes()), step.names),
      broadcast: () => node.broadcast(payload(step)),
      send: () => (group ?? node).send(step.target, payload(step), step.headers && { headers: step.headers }),
      join_group: () => {
        const { shares_state: sharesState, reads, weight } = step
        const joined = node.group(step.group, { sharesState, reads, weight })
        this.#groups.set(step.as, joined)
        this.#streams.set(step.as, new Stream(joined[Symbol.asyncIterator]()))
      },
      owner: () => assert.equal(group.owner(step.key)?.name, step.target),
      answer: async () => assert.equal(String(await this.#requests.get(step.on)), step.text),
      ask: () => {
        const options = { ...limit, subject: step.subject, headers: step.headers }
        this.#streams.set(step.as, new Stream(withEnd(group.ask(payload(step), options))))
      },
      reply: () => group.reply(this.#streams.get(step.on).asked, payload(step), { headers: step.headers }),
      refuse: () => group.refuse(this.#streams.get(step.on).asked, step.text),
      group_owners: () => {
        const owners = group.owners(step.key, step.members, { nearestFirst: step.nearest_first })
        const names = owners.map((owner) => owner.name)
        assert.deepEqual(names, step.names)
      },
      set_max_requests: () => group.setMaxRequests(step.members),
      set_state_interval: () => group.setStateInterval(step.within_millis),
      set_weight: () => group.setWeight(step.weight),
      share: () => group.share(step.keys),
      share_exclusively: () => group.shareExclusively(step.keys),
      token: () => this.#token(group, step),
      lead: () => this.#lead(node, step, limit),
      leads: () => {
        assert.equal(node.isLeader({ job: step.job }), step.held)
        assert.equal(node.lease({ job: step.job }) !== null, step.held)
      },
      step_down: () => this.#tenures.get(step.on).resign(),
      claim: () => this.#claim(step, limit),
      run_task: () =>
        this.#contend(step, (it) => it.runTask(step.key, SCHEDULED, () => {}, { graceMillis: 86_400_000 })),
      try_lock: () =>
        this.#contend(step, async (it) => {
          const lock = await it.tryLock(step.key, { ...limit, atLeastMillis: 3_600_000 })
          await lock?.release()
          return Boolean(lock)
        }),
      leave_group: () => group.leave(),
      set_tags: () => node.setTags(step.tags),
      leave: () => node.leave({ timeoutMillis: deadlineMillis }),
      close: () => node.abort(),
      flush: () => node.close(),
      set: () => node.set(camel(step.key), step.value),
      add_node: () => node.addNode(address()),
      remove_node: () => node.removeNode(step.target),
      forget: () => node.forget(step.target),
      ping_node: async () => assert.ok((await node.pingNode(step.target)) >= 0),
      update_node_status: () => node.updateNodeStatus(step.target, step.status),
      call: () => node[camel(step.call)](),
      ...this.#mapSteps(node, step, limit),
      ...this.#lockSteps(step, limit),
      ...this.#sendingSteps(group, step),
      ...this.#requestSteps(group, step, limit),
      ...this.#memberSteps(node, step, limit),
      ...this.#quorumSteps(node, step),
    }
    assert.ok(step.do in steps, `there is no step ${step.do}`)
    return steps[step.do]()
  }

  #mapSteps(node, step, limit) {
    const { key, ttl_millis: ttlMillis, entries = [] } = step
    const map = this.#maps.get(step.on)
    const ifVersion = step.if_version && (this.#numbers.get(step.if_version) ?? 0)
    const check = (result, line) => {
      const found = [result ?? []].flat()
      assert.deepEqual(found.map(line), entries)
      for (const each of found) this.#checkNumber(step, each.version ?? each)
    }
    const entryLine = (entry) => `${entry.key} ${digits(entry.value)} ${hoursOf(entry)}`
    const counterLine = (counter) => `${counter.value} ${hoursOf(counter)}`
    return {
      open_map: () => {
        const { max_bytes: maxBytes, evict, copy } = step
        this.#maps.set(step.as, node.map(step.map, { ...limit, maxBytes, evict, copy }))
        return this.#maps.get(step.as).ready(limit)
      },
      maps: () => until('the list of maps', () => node.maps().map(infoLine).join() === entries.join()),
      map_set: async () =>
        check(await map.set(key, payload(step), { ttlMillis, ifVersion }), () => 'written'),
      map_add: async () => check(await map.add(key, step.amount, { ttlMillis }), counterLine),
      map_touch: async () => check(await map.touch(key, ttlMillis ?? null), () => 'written'),
      map_scan: async () => check(await map.scan(key), entryLine),
      map_get: async () => check(await map.get(key), entryLine),
      map_delete: async () => check(await map.delete(key, { ifVersion }), entryLine),
      map_peek: () => check(map.peek(key), entryLine),
      map_entries: () => check(map.entries(key), entryLine),
      map_watch: async () => {
        if (!this.#watches.has(map)) this.#watches.set(map, map.watch(key))
        for (const line of entries) {
          const { kind, entry } = (await within(line, this.#watches.get(map).next())).value
          assert.equal(entry === null ? kind : `${kind} ${entry.key} ${digits(entry.value)}`, line)
        }
      },
    }
  }

  #lockSteps(step, limit) {
    const options = { ...limit, atLeastMillis: 20, leaseMillis: 60_000 }
    const lose = async (lock) => {
      const stopped = new Promise((resolve) => lock.signal.addEventListener('abort', resolve))
      await lock.extend({ atMostMillis: 50 })
      await stopped
    }
    const isDone = ({ name, lastRun, lastFailureMillis, lastSuccessMillis }) =>
      name === step.key &&
      lastFailureMillis === null &&
      lastRun.outcome === 'done' &&
      lastRun.attempt === 1 &&
      lastRun.scheduledMillis === lastSuccessMillis
    return {
      lock: () => this.#contend(step, (node) => node.lock(step.key, (lock) => lock.isHeld(), options)),
      lose_lock: () => this.#contend(step, (node) => node.lock(step.key, lose, { atMostMillis: 3_600_000 })),
      lose_try_lock: () =>
        this.#contend(step, async (node) => {
          const lock = await node.tryLock(step.key, { ...limit, atMostMillis: 3_600_000 })
          await lose(lock)
          await lock.release()
        }),
      find_task: () => this.#contend(step, async (node) => (await node.tasks()).some(isDone)),
    }
  }

  #sendingSteps(group, step) {
    const { to, subject, headers, within_millis: timeoutMillis } = step
    return {
      publish: async () => {
        const options =
          (to ?? subject ?? timeoutMillis ?? headers) === undefined
            ? undefined
            : { to, subject, timeoutMillis, headers }
        const { missing } = await group.publish(payload(step), options)
        assert.deepEqual(namesOf(missing), step.missing ?? [])
      },
      post: () => group.post(payload(step), { to, subject, headers }),
      subscribe_subject: () => group.subscribe(subject),
      unsubscribe_subject: () => group.unsubscribe(subject),
      announce: () => group.announce(subject, step.key, payload(step)),
      withdraw: () => group.withdraw(subject, step.key),
      presence: async () =>
        assert.deepEqual((await group.presence(subject)).map(entryOf), step.entries ?? []),
      watch_presence: () => group.watchPresence(subject),
      unwatch_presence: () => group.unwatchPresence(subject),
    }
  }

  #requestSteps(group, step, limit) {
    const { subject, headers } = step
    const handler = this.#handlers.get(step.on)
    return {
      request: () => {
        const call = `request${subject ? 'Subject' : ''}${headers ? 'Event' : ''}`
        const controller = new AbortController()
        const options = { ...limit, headers, signal: controller.signal }
        const response = group[call](subject ?? step.target, payload(step), options)
        const answer = headers ? response.then((event) => event.bytes + endingOf(event)) : response
        answer.catch(() => {}) // the step `answer` reports it
        this.#requests.set(step.as, answer)
        this.#cancellers.set(step.as, () => controller.abort())
      },
      stream: () => {
        const parts = new Promise((resolve) =>
          resolve(group.stream(step.target, payload(step), { ...limit, headers })),
        )
        parts.catch(() => {}) // the step `parts` reports it
        this.#parts.set(step.as, parts)
        this.#cancellers.set(step.as, async () => (await parts).return())
      },
      parts: async () => {
        const parts = await this.#parts.get(step.on)
        for (const entry of step.entries ?? []) {
          const { value, done } = await parts.next().catch((error) => assert.fail(error.message))
          assert.equal(done ? 'end' : digits(value), entry)
        }
        if (step.error !== undefined) await parts.next()
      },
      cancel: () => this.#cancellers.get(step.on)(),
      serve: () => {
        this.#streams.delete(step.on)
        this.#handlers.set(step.on, new StoryHandler(group))
      },
      handler: () => until(`the state ${step.value}`, () => handler.stateOf(step.text) === step.value),
      release: () => handler.release(),
    }
  }

  #memberSteps(node, step, limit) {
    return {
      receipt: async () => {
        const { label, confirmed, missing } = await node.broadcastWithReceipt(payload(step), limit)
        assert.deepEqual([namesOf(confirmed), namesOf(missing)], [step.names, step.missing ?? []])
        assert.ok(label.startsWith(`${this.#addresses.get(step.node)}:`), label)
      },
      join: async () => {
        const addresses = (step.join ?? []).map((label) => this.#addresses.get(label))
        const { members, failures } = await node.join(addresses.concat(step.address ?? []), limit)
        assert.deepEqual(namesOf(members), step.names)
        const found = failures.map(({ address, reason, message }) => [address, reason, message.length > 0])
        assert.deepEqual(found, step.reason ? [[step.address, step.reason, true]] : [])
      },
      owners: () => {
        assert.deepEqual(namesOf(node.owners(payload(step), step.members, step.tags)), step.names)
        const owner = node.owner(payload(step), step.tags)
        assert.deepEqual(owner === null ? [] : [owner.name], step.names.slice(0, 1))
      },
      set_meta: () => node.setMeta(payload(step)),
      meta: () => assert.deepEqual(node.node(step.target).meta, Buffer.from(payload(step))),
    }
  }

  #quorumSteps(node, step) {
    const hasList = (name) => {
      const cluster = this.#clusters.get(name)
      try {
        cluster.setLighthouses(step.value.split(','))
      } catch (error) {
        if (error.code !== 'not_leader' && error.code !== 'busy') throw error
      }
      return cluster.get('lighthouses').join() === step.value
    }
    return {
      is_valid: () => {
        assert.deepEqual([node.isValid(), node.validity().state === 'valid'], [step.valid, step.valid])
      },
      leader: () => {
        assert.equal(node.leader()?.name, step.target)
        const [lease, leads] = [node.lease(), step.node === step.target]
        assert.deepEqual([node.isLeader(), lease !== null], [leads, leads])
        if (leads) this.#checkNumber(step, lease.term)
      },
      transfer: () => node.transferLeadership(step.target),
      set_lighthouses: () => until('the list', () => step.names.map(hasList).every(Boolean)),
    }
  }

  #token(group, step) {
    const token = group.token(step.key)
    assert.equal(token !== null, step.held, `the token is ${token}`)
    if (token === null) return
    assert.equal(BigInt(token), group.fence(step.key) / 2048n)
    this.#checkNumber(step, token)
  }

  async #lead(node, step, { timeoutMillis }) {
    const late = new AbortController()
    const abort = () => late.abort(new SeafoamError('timeout', 'the tenure did not come'))
    const timer = setTimeout(abort, timeoutMillis)
    try {
      for await (const tenure of node.leadership({ job: step.job, resign: false, signal: late.signal })) {
        this.#tenures.set(step.as, tenure)
        return this.#checkNumber(step, tenure.term)
      }
      assert.fail('the cluster was closed')
    } finally {
      clearTimeout(timer)
    }
  }

  #claim(step, limit) {
    const rememberMillis = step.remember_forever ? Infinity : step.remember_millis
    return this.#contend(step, (it) => it.claim(step.key, { ...limit, rememberMillis }))
  }

  async #contend(step, call) {
    const won = await Promise.all(step.names.map((name) => call(this.#clusters.get(name))))
    assert.equal(won.filter(Boolean).length, step.winners, `the results are ${won}`)
  }

  /** Checks a token or a term, and keeps it for later steps. */
  #checkNumber(step, number) {
    const least = step.above === undefined ? 0 : this.#numbers.get(step.above)
    assert.ok(Number.isSafeInteger(number) && number > least, `${number} is not between ${least} and 2^53`)
    this.#numbers.set(step.as, number)
  }

  async #start({ node, join = [], config, disk }) {
    const stateDir = disk ? mkdtempSync(joinPath(tmpdir(), 'seafoam-story-')) : undefined
    if (disk) this.#disks.push(stateDir)
    const cluster = await Cluster.start({
      name: node,
      clusterName: this.#group,
      listenPort: '0',
      multicastEnabled: 'false',
      initialHosts: join.map((seed) => this.#addresses.get(seed)).join(','),
      arbiter: 'none',
      storeDir: STORE_DIR,
      stateDir,
      ...camelKeys(this.scenario.config),
      ...camelKeys(this.scenario.nodes[node]),
      ...camelKeys(config),
    })
    this.#clusters.set(node, cluster)
    this.#open(node, node, { initial: true })
    this.#addresses.set(node, cluster.localNode().address)
  }

  #open(node, name, { kinds, capacity, initial }) {
    this.#streams.set(name, new Stream(this.#clusters.get(node).events({ kinds, capacity, initial })))
  }
}

function payload({ text, hex, fill }) {
  if (text !== undefined) return text
  return hex === undefined ? Buffer.alloc(fill, 'x') : Buffer.from(hex, 'hex')
}
