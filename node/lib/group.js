'use strict'

const args = require('./args.js')
const { refused, run } = require('./errors.js')
const { EventStream } = require('./events.js')
const { KnownNodes } = require('./known-nodes.js')
const { complete, keeping, onAbort } = require('./loop.js')
const { Outbox } = require('./outbox.js')
const { Parts } = require('./parts.js')
const { Responder } = require('./responder.js')
const { Server, entryOf } = require('./serve.js')

const READY_MILLIS = 30_000
const ANSWER_MILLIS = 5_000

const SEND_OPTIONS = ['timeoutMillis', 'signal', 'headers']
const ASK_OPTIONS = ['subject', ...SEND_OPTIONS]
const PUBLISH_OPTIONS = ['to', ...ASK_OPTIONS]
const POST_OPTIONS = ['to', 'subject', 'headers']

const HANDLERS = [
  'message',
  'request',
  'state',
  'merge',
  'work',
  'member',
  'lagged',
  'subjectMessage',
  'subjectRequest',
  'presence',
]

/** Checks the optional weight of `share`. Without one, the node keeps its weight. */
const newWeight = (weight) => (weight === undefined ? undefined : args.number('weight', weight))

/** This program's membership in a group. */
class Group {
  #native
  #nodes
  #outbox
  #responder
  #events
  /** The promise of the last `serve`. */
  #server
  #serving
  /** Number of loops over the events that are running. */
  #runningLoops = 0
  #wasIterated = false
  /** Whether the application has finished with the group, apart from loops that are still running. */
  #isEnding = false

  /** Only for `cluster.group()`. */
  constructor(name, native) {
    this.#native = native
    this.#nodes = new KnownNodes(native)
    this.#outbox = new Outbox(native)
    this.#responder = new Responder(native)
    this.#events = new EventStream(keeping(this, native.events()))
    Object.defineProperty(this, 'name', { value: name, enumerable: true })
  }

  members() {
    return this.#nodes.list(run(this.members, () => this.#native.members()))
  }

  async ready(minMembers, options) {
    // The options can also be the first argument.
    const [count, given] = typeof minMembers === 'object' ? [undefined, minMembers] : [minMembers, options]
    const least = count === undefined ? undefined : args.number('minMembers', count)
    const { timeout, signal } = args.wait(given, READY_MILLIS)
    const call = () =>
      least === undefined ? this.#native.settled(timeout) : this.#native.ready(least, timeout)
    await this.#complete(this.ready, call, signal)
  }

  owner(key) {
    const bytes = args.bytes('key', key)
    return this.#nodes.one(run(this.owner, () => this.#native.owner(bytes)))
  }

  publish(payload, options) {
    try {
      const bytes = args.bytes('payload', payload)
      if (options === undefined) return this.#outbox.publish(bytes, this.publish)
      const given = sendOptions(options, PUBLISH_OPTIONS)
      return this.#outbox.publishNow(bytes, this.publish, given)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  post(payload, options) {
    const bytes = args.bytes('payload', payload)
    const { to, headers } = sendOptions(options, POST_OPTIONS)
    this.#outbox.pass()
    run(this.post, () => this.#native.post(bytes, to, headers))
  }

  async send(node, payload, options) {
    const name = args.nodeName(node)
    const bytes = args.bytes('payload', payload)
    const { timeout, signal, headers } = sendOptions(options, SEND_OPTIONS)
    this.#outbox.pass()
    await this.#complete(this.send, () => this.#native.send(name, bytes, timeout, headers), signal)
  }

  async request(node, payload, options) {
    return this.#request(this.request, args.nodeName(node), false, payload, options)
  }

  async requestSubject(subject, payload, options) {
    return this.#request(this.requestSubject, args.text('subject', subject), true, payload, options)
  }

  #request(from, name, isSubject, payload, options) {
    const bytes = args.bytes('payload', payload)
    const { timeout = ANSWER_MILLIS, signal, headers } = sendOptions(options, SEND_OPTIONS)
    this.#outbox.pass()
    return this.#complete(from, () => this.#native.request(name, isSubject, bytes, timeout, headers), signal)
  }

  async requestEvent(node, payload, options) {
    return this.#requestEvent(this.requestEvent, args.nodeName(node), false, payload, options)
  }

  async requestSubjectEvent(subject, payload, options) {
    return this.#requestEvent(this.requestSubjectEvent, args.text('subject', subject), true, payload, options)
  }

  async #requestEvent(from, name, isSubject, payload, options) {
    const bytes = args.bytes('payload', payload)
    const { timeout = ANSWER_MILLIS, signal, headers } = sendOptions(options, SEND_OPTIONS)
    const call = () => this.#native.requestEvent(name, isSubject, bytes, timeout, headers)
    const [answer] = await Array.fromAsync(answers(this.#open(from, call, signal)))
    if (answer.failure) throw answer.failure
    return answer
  }

  stream(node, payload, options) {
    const name = args.nodeName(node)
    const bytes = args.bytes('payload', payload)
    const { timeout = Infinity, signal, headers } = sendOptions(options, SEND_OPTIONS)
    return new Parts(
      this.#open(this.stream, () => this.#native.stream(name, bytes, timeout, headers), signal),
    )
  }

  ask(payload, options) {
    const bytes = args.bytes('payload', payload)
    const { to, timeout = ANSWER_MILLIS, signal, headers } = sendOptions(options, ASK_OPTIONS)
    return answers(this.#open(this.ask, () => this.#native.ask(to, bytes, timeout, headers), signal))
  }

  /** Sends a request whose responses arrive as events. */
  #open(from, call, signal) {
    this.#outbox.pass()
    return new EventStream(keeping(this, run(from, call)), signal)
  }

  async subscribe(subject, options) {
    const call = () => this.#native.subscribe(args.text('subject', subject))
    await this.#complete(this.subscribe, call, args.onlySignal(options))
  }

  async announce(subject, key, value = '', options = undefined) {
    const bytes = args.bytes('value', value)
    const call = () => this.#native.announce(args.text('subject', subject), args.text('key', key), bytes)
    this.#outbox.pass()
    await this.#complete(this.announce, call, args.onlySignal(options))
  }

  async presence(subject, options) {
    const signal = args.onlySignal(options)
    const events = run(this.presence, () => this.#native.presence(args.text('subject', subject)))
    const entries = []
    for await (const event of new EventStream(keeping(this, events), signal)) {
      if (event.type === 'presence') entries.push(entryOf(event))
      else if (event.failure) throw event.failure
    }
    return entries
  }

  unsubscribe(subject) {
    run(this.unsubscribe, () => this.#native.unsubscribe(args.text('subject', subject)))
  }

  withdraw(subject, key) {
    this.#outbox.pass()
    run(this.withdraw, () => this.#native.withdraw(args.text('subject', subject), args.text('key', key)))
  }

  watchPresence(subject) {
    run(this.watchPresence, () => this.#native.watchPresence(args.text('subject', subject)))
  }

  unwatchPresence(subject) {
    run(this.unwatchPresence, () => this.#native.unwatchPresence(args.text('subject', subject)))
  }

  reply(id, payload, options) {
    const bytes = args.bytes('payload', payload)
    const { headers } = sendOptions(options, ['headers'])
    run(this.reply, () => this.#native.reply(args.number('id', id), bytes, headers))
  }

  refuse(id, reason) {
    const text = args.text('reason', reason)
    run(this.refuse, () => this.#native.refuse(args.number('id', id), text))
  }

  countFailure() {
    this.#native.countFailure()
  }

  owners(key, count, options) {
    const bytes = args.bytes('key', key)
    const most = args.number('count', count)
    const given = args.options(options, ['nearestFirst'])
    const nearestFirst = args.flag('nearestFirst', given.nearestFirst ?? false)
    return this.#nodes.list(run(this.owners, () => this.#native.owners(bytes, most, nearestFirst)))
  }

  setWeight(weight) {
    run(this.setWeight, () => this.#native.setWeight(args.number('weight', weight)))
  }

  setMaxRequests(count) {
    run(this.setMaxRequests, () => this.#native.setMaxRequests(args.number('count', count)))
  }

  setStateInterval(intervalMillis) {
    const millis = args.number('intervalMillis', intervalMillis)
    run(this.setStateInterval, () => this.#native.setStateInterval(millis))
  }

  share(keys, weight) {
    const texts = args.texts('keys', keys)
    run(this.share, () => this.#native.share(texts, newWeight(weight)))
  }

  shareExclusively(keys, weight) {
    const texts = args.texts('keys', keys)
    run(this.shareExclusively, () => this.#native.shareExclusively(texts, newWeight(weight)))
  }

  token(key) {
    return run(this.token, () => this.#native.token(args.text('key', key)))
  }

  fence(key) {
    const number = run(this.fence, () => this.#native.fence(args.text('key', key)))
    return number == null ? null : BigInt(number)
  }

  leave() {
    this.#outbox.pass()
    this.#native.leave()
  }

  /** For integrations, which can belong to another copy of this package. */
  [Symbol.for('seafoam.queueDuringNameWait')]() {
    run(this.post, () => this.#native.queueDuringNameWait())
  }

  async *[Symbol.asyncIterator]() {
    // Leaving the loop must not end the events, because senders wait until they are read.
    this.#runningLoops += 1
    this.#wasIterated = true
    try {
      for (;;) {
        const { value, done } = await this.#events.next()
        if (done) return
        yield value
      }
    } finally {
      this.#runningLoops -= 1
      if (this.#isEnding) Group.skipIfIdle(this)
    }
  }

  async [Symbol.asyncDispose]() {
    this.leave()
    Group.skipIfIdle(this)
    this.#server?.cancel()
    await this.#serving?.catch(() => {}) // `serve` reports the error
  }

  async serve(handlers, options) {
    const functions = args.options(handlers, HANDLERS)
    const {
      signal,
      stopOnError = false,
      ref = true,
    } = args.options(options, ['signal', 'stopOnError', 'ref'])
    const given = args.signal(signal)
    if (!args.flag('ref', ref)) this.#events.unref()
    const stops = args.flag('stopOnError', stopOnError)
    const server = new Server(this.#native, functions, this.#responder)
    this.#server = server
    const forgetAbort = given && onAbort(given, () => server.cancel())
    this.#serving = server.run(this.#events, stops).finally(() => {
      forgetAbort?.()
      if (this.#server === server) this.#server = undefined
    })
    await this.#serving
    given?.throwIfAborted()
  }

  /** Starts a call and awaits it. The node would leave if the group were garbage collected meanwhile. */
  #complete(from, start, signal) {
    return complete(from, () => keeping(this, start()), signal)
  }

  /** Declares that the work on exclusive keys has stopped as soon as no loop reads the events any more. */
  static skipIfIdle(group) {
    group.#isEnding = true
    // Without an ended loop, nothing shows that the work has stopped. `serve` confirms by itself.
    if (!group.#wasIterated || group.#runningLoops > 0 || group.#serving !== undefined) return
    group.#outbox.pass()
    group.#native.leaveUnconfirmed(true)
  }

  /** Drops the queued events at exit. Confirms work events that add no key, and rejects the rest. */
  static discard(group) {
    for (let event = group.#events.take(); event !== undefined; event = group.#events.take()) {
      if (event.type === 'work' && event.added.length === 0) group.reply(event.id, '')
      else if (event.id !== undefined) group.refuse(event.id, 'its process ends')
    }
  }
}

/** Checks the options that choose the receivers of a message, and returns the subject or the names in `to`. */
function receivers(to, subject) {
  if (subject === undefined) return to === undefined ? undefined : args.nodeNames('to', to)
  args.text('subject', subject)
  if (to !== undefined) throw refused('subject', subject, 'no value if `to` has one')
  return subject
}

/** Checks the options of a call that sends. `keys` lists those that it takes. */
function sendOptions(options, keys) {
  const { to, subject, timeoutMillis, signal, headers } = args.options(options, keys)
  return {
    to: receivers(to, subject),
    timeout: args.optionalNumber('timeoutMillis', timeoutMillis ?? undefined),
    signal: args.signal(signal),
    headers: args.headers(headers),
  }
}

/** Yields the answers of a request, and throws if some are missing. */
async function* answers(stream) {
  for await (const event of stream) {
    if (event.type === 'answer') yield event
    else if (event.failure) throw event.failure
  }
}

module.exports = { Group }
