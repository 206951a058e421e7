'use strict'

const { markAsUncloneable } = require('node:worker_threads')

const native = require('../native.js')
const args = require('./args.js')
const { CacheLink } = require('./cache-link.js')
const { apply, environment, fromText, row, toText } = require('./config.js')
const { decodeNode, decodeNodes } = require('./decode.js')
const { SeafoamError, refused, run, translate } = require('./errors.js')
const { EventStream } = require('./events.js')
const { Ending } = require('./exit.js')
const { Group } = require('./group.js')
const { Keyring } = require('./keyring.js')
const { KnownNodes } = require('./known-nodes.js')
const { CallbackHandle, Listeners } = require('./listeners.js')
const { KeptTenures, roleOf, tenures } = require('./leadership.js')
const runs = require('./runs.js')
const { LogReader, receiver } = require('./log.js')
const { complete, loop, disconnectIfIdle } = require('./loop.js')
const { SharedMap } = require('./map.js')
const { passAll } = require('./outbox.js')
const { camel, clusterKinds, configKeys, statNames, words } = require('./tables.js')
const { Work } = require('./work.js')

/** Marks a configuration that the workers of a server share, which selects their default ports. */
const FOR_WORKERS = Symbol('forWorkers')

const kinds = words('EventKind')
/** The statuses that a node can change to. */
const statuses = words('NodeStatus').filter((word) => word !== 'unknown')

/** Key under which the benchmark and the tests find the addon's own object. */
const NATIVE = Symbol.for('seafoam.native')

const READY_MILLIS = 30_000
const JOIN_MILLIS = 5_000
const LEAVE_MILLIS = 5_000
const RECEIPT_MILLIS = 5_000

/** Event that `once` and `on` of `node:events` also listen for. A cluster never emits it. */
const NEVER = 'error'

/** Returns one or several words as an array. */
function toArray(words) {
  return typeof words === 'string' ? [words] : Array.from(words)
}

native.setLanguage(`node ${process.versions.node}`)

class Cluster {
  #native
  #nodes
  #keptTenures = new KeptTenures()
  #listeners
  /** Reads the log of this cluster for its own logger, or null. */
  #log
  /** Subscription that `ref()` reads to keep the process alive, or null. */
  #keepAlive = null
  #ending

  /** Only for `Cluster.start`. */
  constructor(handle, listeners, log) {
    if (!(handle instanceof native.Cluster))
      throw new TypeError('a cluster is made by await Cluster.start(config)')
    this.#native = handle
    this.#nodes = new KnownNodes(handle)
    this.#listeners = listeners
    this.#log = log
    listeners.ownLog = log
    listeners.begin((kinds) => handle.events({ kinds }))
    // A structured clone would have no methods. Node refuses to clone the object if it supports
    // that.
    markAsUncloneable(this)
    Object.defineProperty(this, NATIVE, { value: handle })
    this.#ending = new Ending(this, handle, listeners)
  }

  static async start(config = {}, options) {
    const signal = args.onlySignal(options)
    const nativeConfig = new native.Config()
    const { on, initial, logger, onCallbackError, ...keys } = config ?? {}
    apply(nativeConfig, typeof config === 'object' && config !== null ? keys : config)
    nativeConfig.setEnvironment(environment())
    if (config?.[FOR_WORKERS]) nativeConfig.forWorkers()
    const withInitial = args.flag('initial', initial ?? false)
    const prepared = run(Cluster.start, () => nativeConfig.prepare(loop))
    const listeners = new Listeners(
      (kinds) => run(Cluster.start, () => prepared.events({ kinds, initial: withInitial })),
      onCallbackError == null ? null : args.callback(onCallbackError),
    )
    let log = null
    try {
      log = openLogReader(prepared, logger, Cluster.start)
      for (const entry of entriesOf(on)) listeners.prepare(entry)
      return new Cluster(await complete(Cluster.start, () => prepared.start(), signal), listeners, log)
    } catch (error) {
      log?.close()
      listeners.abandon()
      disconnectIfIdle()
      throw error
    }
  }

  async ready(minMembers, options) {
    const keys = ['minMembers', 'valid', 'timeoutMillis', 'signal']
    // The options can also be the first argument.
    const given = typeof minMembers === 'object' ? minMembers : { ...args.options(options, keys), minMembers }
    const all = args.options(given, keys)
    const least = args.number('minMembers', all.minMembers ?? 1)
    const valid = args.flag('valid', all.valid ?? false)
    const timeout = args.number('timeoutMillis', all.timeoutMillis ?? READY_MILLIS)
    const signal = args.signal(all.signal)
    const isCounted = all.minMembers != null || valid
    const wait = (handle) => (isCounted ? handle.ready(least, valid, timeout) : handle.settled(timeout))
    await this.#settle(this.ready, wait, signal)
  }

  async leave(options) {
    passAll()
    const { timeoutMillis, signal } = args.options(options, ['timeoutMillis', 'signal'])
    const timeout = args.number('timeoutMillis', timeoutMillis ?? LEAVE_MILLIS)
    this.#ending.isExpected = true
    this.#ending.skipIdleGroups()
    Work.noteLeave(this.#native)
    await this.#settle(this.leave, (handle) => handle.leave(timeout), args.signal(signal))
  }

  async close() {
    passAll()
    await this.#stop(this.close, (handle) => handle.close())
  }

  async abort() {
    await this.#stop(this.abort, (handle) => handle.abort())
  }

  async #stop(from, call) {
    try {
      await this.#settle(from, call)
    } finally {
      await this.#listeners.finish()
      this.#log?.close()
      this.#log = null
      this.#ending.forget()
      disconnectIfIdle()
    }
  }

  async [Symbol.asyncDispose]() {
    try {
      await this.leave()
    } catch (error) {
      // A scope can end if the departure is unacknowledged or the cluster is closed. Lost messages fail it below.
      if (!['timeout', 'closed'].includes(error.code)) throw error
    } finally {
      await this.close()
    }
    this.#run(this[Symbol.asyncDispose], (handle) => handle.checkDelivery())
  }

  ref() {
    const untilClosed = this.events({ kinds: ['closed'] })
    this.unref()
    this.#keepAlive = untilClosed
    untilClosed.next() // a waiting reader keeps the process alive
    return this
  }

  unref() {
    this.#keepAlive?.return()
    this.#keepAlive = null
    this.#ending.isExpected = true
    return this
  }

  isClosed() {
    return this.#native.isClosed()
  }

  // Wrappers: generated by `make bless`.
  allNodes() {
    return this.#listTable(this.allNodes, (handle) => handle.allNodes())
  }

  healthyNodes() {
    return this.#listTable(this.healthyNodes, (handle) => handle.healthyNodes())
  }

  addNode(address) {
    const given = [args.text('address', address)]
    return decodeNode(this.#run(this.addNode, (handle) => handle.addNode(...given)))
  }

  removeNode(node) {
    const given = [args.nodeName(node)]
    return decodeNode(this.#run(this.removeNode, (handle) => handle.removeNode(...given)))
  }

  forget(node) {
    const given = [args.nodeName(node)]
    return decodeNode(this.#run(this.forget, (handle) => handle.forget(...given)))
  }

  async pingNode(node, options) {
    const given = [args.nodeName(node)]
    const signal = args.onlySignal(options)
    return this.#settle(this.pingNode, (handle) => handle.pingNode(...given), signal)
  }

  touchNode(node) {
    const given = [args.nodeName(node)]
    this.#run(this.touchNode, (handle) => handle.touchNode(...given))
  }

  async resign(options) {
    const signal = args.onlySignal(options)
    await this.#settle(this.resign, (handle) => handle.resign(), signal)
  }

  async transferLeadership(node, options) {
    const given = [args.nodeName(node)]
    const signal = args.onlySignal(options)
    await this.#settle(this.transferLeadership, (handle) => handle.transferLeadership(...given), signal)
  }

  setTag(name, value) {
    const given = [args.text('name', name), args.text('value', value)]
    this.#run(this.setTag, (handle) => handle.setTag(...given))
  }

  removeTag(name) {
    const given = [args.text('name', name)]
    this.#run(this.removeTag, (handle) => handle.removeTag(...given))
  }

  setMeta(payload) {
    const given = [args.bytes('payload', payload)]
    this.#run(this.setMeta, (handle) => handle.setMeta(...given))
  }

  async send(node, payload, options) {
    const given = [args.nodeName(node), args.bytes('payload', payload)]
    const signal = args.onlySignal(options)
    await this.#settle(this.send, (handle) => handle.send(...given), signal)
  }

  // End of wrappers.

  localNode() {
    return this.#nodes.one(this.#run(this.localNode, (handle) => handle.localNode()))
  }

  node(node) {
    const name = args.nodeName(node)
    return this.#nodes.one(this.#run(this.node, (handle) => handle.node(name)))
  }

  async join(addresses, options) {
    const texts = args.texts('addresses', addresses)
    const { timeout, signal } = args.wait(options, JOIN_MILLIS)
    const call = (handle) => handle.join(texts, timeout)
    const { members, failures } = await this.#settle(this.join, call, signal)
    return { members: decodeNodes(members), failures }
  }

  updateNodeStatus(node, status, options) {
    const name = args.nodeName(node)
    const { rank, datacenter } = args.options(options, ['rank', 'datacenter'])
    const statusWord = args.word('status', status)
    const rankWord = rank === undefined ? undefined : args.word('rank', rank)
    const datacenterNumber = args.optionalNumber('datacenter', datacenter)
    this.#run(this.updateNodeStatus, (handle) =>
      handle.updateNodeStatus(name, statusWord, rankWord, datacenterNumber),
    )
  }

  broadcast(payload) {
    const bytes = args.bytes('payload', payload)
    return this.#run(this.broadcast, (handle) => handle.broadcast(bytes))
  }

  async broadcastWithReceipt(payload, options) {
    const bytes = args.bytes('payload', payload)
    const { timeout, signal } = args.wait(options, RECEIPT_MILLIS)
    const call = (handle) => handle.broadcastWithReceipt(bytes, timeout)
    const receipt = await this.#settle(this.broadcastWithReceipt, call, signal)
    const { label, confirmed, missing } = receipt
    return { label, confirmed: decodeNodes(confirmed), missing: decodeNodes(missing) }
  }

  leader() {
    return this.#nodes.one(this.#run(this.leader, (handle) => handle.leader()))
  }

  isLeader(options) {
    return roleOf(this.#native, onlyJob(options), this.isLeader)?.isLeader() ?? false
  }

  lease(options) {
    const job = onlyJob(options)
    return this.#run(this.lease, (handle) => (job === undefined ? handle : handle.job(job)).lease())
  }

  leadership(options) {
    const { signal, resign, job } = args.options(options, ['signal', 'resign', 'job'])
    const resigns = args.flag('resign', resign ?? true)
    const name = jobName(job)
    const role = roleOf(this.#native, name, this.leadership)
    const given = { job: name ?? null, signal: args.signal(signal), resigns }
    return tenures(role, this.#keptTenures, given)
  }

  async claim(name, options) {
    const text = args.text('name', name)
    const given = args.options(options, ['rememberMillis', 'timeoutMillis', 'signal'])
    const remember = args.optionalNumber('rememberMillis', given.rememberMillis)
    const timeout = args.optionalNumber('timeoutMillis', given.timeoutMillis)
    const signal = args.signal(given.signal) // first: a claim that was sent cannot be taken back
    return this.#settle(this.claim, (handle) => handle.claim(text, remember, timeout), signal)
  }

  async runTask(name, scheduled, work, options) {
    return runs.runTask(this.#native, name, scheduled, work, options)
  }

  async tasks(options) {
    const signal = args.onlySignal(options)
    return this.#settle(this.tasks, (handle) => handle.tasks(), signal)
  }

  async lock(name, work, options) {
    return runs.lock(this.#native, name, work, options)
  }

  async tryLock(name, options) {
    return runs.tryLock(this.#native, name, options)
  }

  runAsLeader(work, options) {
    return runs.runAsLeader(this.#native, work, options)
  }

  group(name, options) {
    const text = args.text('name', name)
    const given = args.options(options, ['sharesState', 'reads', 'weight'])
    const shares = args.flag('sharesState', given.sharesState ?? false)
    const reads = args.flag('reads', given.reads ?? true)
    if (shares && !reads) throw refused('sharesState', shares, 'false in a group with reads = false')
    const weight = args.number('weight', given.weight ?? 1)
    if (weight > 1 && !reads) throw refused('weight', weight, '0 or 1 in a group with reads = false')
    const join = (handle) => (reads ? handle.group(text, shares, weight) : handle.groupForSending(text))
    return this.#joinGroup(text, join)
  }

  /** For the integrations, which can belong to another copy of this package. */
  [Symbol.for('seafoam.groupWithAllSubjects')](name) {
    return this.#joinGroup(args.text('name', name), (handle) => handle.groupWithAllSubjects(name))
  }

  [Symbol.for('seafoam.cache')](name, receiver) {
    const handle = this.#run(this.group, (cluster) => cluster.cache(name))
    return new CacheLink(handle, this.#ending, receiver)
  }

  #joinGroup(name, join) {
    const group = new Group(name, this.#run(this.group, join))
    this.#ending.addGroup(group)
    return group
  }

  setLogger(logger) {
    const before = this.#log
    this.#log = null
    this.#listeners.ownLog = null
    before?.close() // the old logger receives the earlier lines
    this.#log = openLogReader(this.#native, logger, this.setLogger)
    this.#listeners.ownLog = this.#log
  }

  map(name, options) {
    return this.#run(this.map, (handle) => new SharedMap(handle, name, options))
  }

  maps() {
    return this.#run(this.maps, (handle) => handle.maps())
  }

  keyring() {
    return new Keyring(this.#native.keyring())
  }

  validity() {
    return this.#run(this.validity, (handle) => handle.validity())
  }

  isValid() {
    return this.#native.isValid()
  }

  events(options) {
    const { kinds, capacity, initial, signal } = args.options(options, [
      'kinds',
      'capacity',
      'initial',
      'signal',
    ])
    const nativeOptions = {}
    if (kinds !== undefined) nativeOptions.kinds = toArray(kinds).map((kind) => args.word('kinds', kind))
    if (capacity !== undefined) nativeOptions.capacity = args.number('capacity', capacity)
    if (initial !== undefined) nativeOptions.initial = args.flag('initial', initial)
    const checkedSignal = args.signal(signal)
    return new EventStream(
      this.#run(this.events, (handle) => handle.events(nativeOptions)),
      checkedSignal,
    )
  }

  on(type, callback) {
    return this.#listen(this.on, type, callback, false)
  }

  once(type, callback) {
    return this.#listen(this.once, type, callback, true)
  }

  off(type, callback) {
    args.callback(callback)
    if (type !== NEVER) this.#listeners.removeLast(typeOf(type), callback)
    return this
  }

  addListener(type, callback) {
    return this.on(type, callback)
  }

  removeListener(type, callback) {
    return this.off(type, callback)
  }

  onStatus(callback, options) {
    args.callback(callback)
    return this.#install(this.onStatus, {
      type: 'status',
      initial: args.options(options, ['initial']).initial,
      call: (event) => callback(event.node, event.status, event),
    })
  }

  onBroadcast(callback) {
    args.callback(callback)
    return this.#install(this.onBroadcast, {
      type: 'broadcast',
      call: (event) => callback(event.origin, event.bytes, event),
    })
  }

  onEvent(callback, options) {
    const { kinds, initial } = args.options(options, ['kinds', 'initial'])
    const selected = kinds === undefined ? null : toArray(kinds).map(kindOf)
    const wanted = selected && new Set([...selected, 'lagged', 'closed'])
    return this.#install(this.onEvent, { selected, kinds: wanted, initial, call: args.callback(callback) })
  }

  stats() {
    const values = this.#run(this.stats, (handle) => handle.stats())
    return Object.fromEntries(statNames.map((name, index) => [name, values[index]]))
  }

  setTags(tags) {
    const map = args.map('tags', tags)
    this.#run(this.setTags, (handle) => handle.setTags(map))
  }

  why(node) {
    const name = args.nodeName(node)
    const why = this.#run(this.why, (handle) => handle.why(name))
    return { ...why, node: decodeNode(why.node) }
  }

  owner(key, tags = undefined) {
    const bytes = args.bytes('key', key)
    const map = optionalTags(tags)
    return this.#nodes.one(this.#run(this.owner, (handle) => handle.owner(bytes, map)))
  }

  owners(key, count, tags = undefined) {
    const bytes = args.bytes('key', key)
    const most = args.number('count', count)
    const map = optionalTags(tags)
    return this.#nodes.list(this.#run(this.owners, (handle) => handle.owners(bytes, most, map)))
  }

  get(key) {
    const { name } = row(key)
    return fromText(
      key,
      this.#run(this.get, (handle) => handle.get(name)),
    )
  }

  set(key, value) {
    const { name } = row(key)
    const text = toText(key, value)
    try {
      this.#native.set(name, text)
    } catch (error) {
      throw translate(error)
    }
  }

  #listen(from, type, callback, once) {
    args.callback(callback)
    if (type !== NEVER) this.#install(from, { type: typeOf(type), callback, call: callback, once })
    return this
  }

  /** Installs a callback and returns its handle. The stack trace of an error begins at `from`. */
  #install(from, { initial = false, ...fields }) {
    const entry = completeEntry(fields)
    const insert = (feed) => this.#native.insertInitial(feed, { kinds: entry.selected ?? undefined })
    const insertInitial = args.flag('initial', initial) ? insert : undefined
    return new CallbackHandle(
      this.#listeners,
      run(from, () => this.#listeners.add(entry, insertInitial)),
    )
  }

  #listTable(from, call) {
    const revision = this.#run(from, (handle) => handle.tableRevision())
    return this.#nodes.ofTable(from, revision, () => this.#run(from, call))
  }

  #run(from, call) {
    return run(from, () => call(this.#native))
  }

  /** Starts a call of the addon, and returns a promise for its result. */
  #settle(from, call, signal) {
    return complete(from, () => call(this.#native), signal)
  }
}

/**
 * Defines `setHeartbeatMillis` and the other setters, one for each key that can be changed at run
 * time.
 */
for (const [key, { name, live }] of configKeys) {
  const setter = camel(`set_${name}`)
  if (!live || setter in Cluster.prototype) continue
  // The computed key gives the function its name in stack traces.
  const set = {
    [setter](value) {
      this.set(key, value)
    },
  }[setter]
  Object.defineProperty(Cluster.prototype, setter, { value: set, configurable: true, writable: true })
}

/** Passes the log of a cluster to its logger, if it has one. `handle` is an object of the addon. */
function openLogReader(handle, logger, from) {
  if (logger === null || logger === undefined) return null
  const take = receiver(logger)
  return new LogReader(
    run(from, () => handle.logLines()),
    take,
  )
}

/**
 * Adds the missing fields to an entry of `Listeners`. A type that is a status, such as `dead`, selects the
 * status events with that status.
 */
function completeEntry(entry) {
  const { type = null } = entry
  const status = statuses.includes(type) ? type : null
  const { selected = [status === null ? type : 'status'], kinds = new Set(selected) } = entry
  return { callback: null, once: false, removed: false, ...entry, type, status, selected, kinds }
}

/**
 * Converts the option `on` of `Cluster.start`, such as `{ message: (event) => ... }`, to entries of
 * `Listeners`.
 */
function entriesOf(on) {
  if (on === undefined || on === null) return []
  if (typeof on !== 'object') throw refused('on', on, 'an object of callbacks by type of event')
  return Object.entries(on)
    .filter(([, callback]) => callback !== undefined && callback !== null)
    .map(([type, callback]) =>
      completeEntry({ type: typeOf(type), callback: args.callback(callback), call: callback }),
    )
}

const optionalTags = (tags) => (tags === undefined ? undefined : args.map('tags', tags))

const jobName = (job) => (job === undefined ? undefined : args.text('job', job))

/** Returns the job of a call that has no other option. */
const onlyJob = (options) => jobName(args.options(options, ['job']).job)

/** Returns the word for a type of event, which must be one of `accepted`. */
function wordOf(type, accepted) {
  const word = typeof type === 'number' ? kinds[type] : type
  if (accepted.includes(word)) return word
  const ofGroup = word !== undefined && kinds.includes(word)
  const problem = ofGroup ? 'is an event of groups, not of a cluster' : 'is not an event'
  const text = `${JSON.stringify(type)} ${problem}; the events are ${accepted.join(', ')}`
  throw new SeafoamError('invalid_config', text)
}

const kindOf = (type) => wordOf(type, clusterKinds)

/** Returns a type that `on` accepts: a kind of event or a status. */
const typeOf = (type) => wordOf(type, [...clusterKinds, ...statuses])

module.exports = { Cluster, FOR_WORKERS, NATIVE }
