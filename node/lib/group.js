'use strict'

const args = require('./args.js')
const { decodeNode, decodeNodes } = require('./decode.js')
const { SeafoamError, refused, run } = require('./errors.js')
const { EventStream } = require('./events.js')
const { complete, keeping, onAbort } = require('./loop.js')
const { Outbox } = require('./outbox.js')
const { Server, entryOf } = require('./serve.js')

const READY_MILLIS = 30_000
const ANSWER_MILLIS = 5_000
/** Maximum time that the disposal of a group waits for `serve`. */
const END_MILLIS = 10_000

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

/** This program's membership in a group. */
class Group {
  #native
  #outbox
  #events
  /** The promise of the last `serve`. */
  #serving
  /** Number of loops over the events that are running. */
  #runningLoops = 0
  #wasIterated = false
  /** Whether the application has finished with the group, apart from loops that are still running. */
  #isEnding = false

  /** Only for `cluster.group()`. */
  constructor(name, native) {
    this.#native = native
    this.#outbox = new Outbox(native)
    this.#events = new EventStream(keeping(this, native.events()))
    Object.defineProperty(this, 'name', { value: name, enumerable: true })
  }

  members() {
    return decodeNodes(run(this.members, () => this.#native.members()))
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
    return decodeNode(run(this.owner, () => this.#native.owner(bytes)))
  }

  publish(payload, options) {
    try {
      const bytes = args.bytes('payload', payload)
      if (options === undefined) return this.#outbox.publish(bytes, this.publish)
      const { to, subject, ...others } = args.options(options, ['to', 'subject', 'timeoutMillis', 'signal'])
      const names = receivers(to, subject)
      return this.#outbox.publishNow(bytes, this.publish, { names, subject, ...waitOptions(others) })
    } catch (error) {
      return Promise.reject(error)
    }
  }

  post(payload, options) {
    const bytes = args.bytes('payload', payload)
    const { to, subject } = args.options(options, ['to', 'subject'])
    const names = receivers(to, subject)
    this.#outbox.pass()
    run(this.post, () => {
      if (subject !== undefined) this.#native.postSubject(subject, bytes)
      else if (names !== undefined) this.#native.postTo(names, bytes)
      else this.#native.post(bytes)
    })
  }

  async send(node, payload, options) {
    const name = args.nodeName(node)
    const bytes = args.bytes('payload', payload)
    const { timeout, signal } = waitOptions(options)
    this.#outbox.pass()
    await this.#complete(this.send, () => this.#native.send(name, bytes, timeout), signal)
  }

  async request(node, payload, options) {
    const name = args.nodeName(node)
    const bytes = args.bytes('payload', payload)
    const { timeout, signal } = args.wait(options, ANSWER_MILLIS)
    const call = () => this.#native.request(name, bytes, timeout)
    this.#outbox.pass()
    return this.#complete(this.request, call, signal)
  }

  ask(payload, options) {
    const bytes = args.bytes('payload', payload)
    const { timeoutMillis } = args.options(options, ['timeoutMillis'])
    const timeout = args.number('timeoutMillis', timeoutMillis ?? ANSWER_MILLIS)
    this.#outbox.pass()
    const events = run(this.ask, () => this.#native.ask(bytes, timeout))
    return answers(new EventStream(keeping(this, events)))
  }

  async requestSubject(subject, payload, options) {
    const bytes = args.bytes('payload', payload)
    const { timeout = ANSWER_MILLIS, signal } = waitOptions(options)
    const call = () => this.#native.requestSubject(args.text('subject', subject), bytes, timeout)
    this.#outbox.pass()
    return this.#complete(this.requestSubject, call, signal)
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
      else if (event.error != null) throw new SeafoamError('closed', event.error)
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

  reply(id, payload) {
    const bytes = args.bytes('payload', payload)
    run(this.reply, () => this.#native.reply(args.number('id', id), bytes))
  }

  refuse(id, reason) {
    const text = args.text('reason', reason)
    run(this.refuse, () => this.#native.refuse(args.number('id', id), text))
  }

  countFailure() {
    this.#native.countFailure()
  }

  share(keys, weight = 1) {
    const texts = args.texts('keys', keys)
    run(this.share, () => this.#native.share(texts, args.number('weight', weight)))
  }

  shareExclusively(keys, weight = 1) {
    const texts = args.texts('keys', keys)
    run(this.shareExclusively, () => this.#native.shareExclusively(texts, args.number('weight', weight)))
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
    let timer
    const expired = new Promise((resolve) => {
      timer = setTimeout(resolve, END_MILLIS)
    })
    await Promise.race([this.#serving, expired]).catch(() => {}) // `serve` reports the error
    clearTimeout(timer)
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
    const server = new Server(this.#native, functions)
    const forgetAbort = given && onAbort(given, () => server.cancel())
    this.#serving = server.run(this.#events, stops).finally(forgetAbort)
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

/** Checks the options that choose the receivers of a message, and returns the names in `to`. */
function receivers(to, subject) {
  if (subject === undefined) return to === undefined ? undefined : args.nodeNames('to', to)
  args.text('subject', subject)
  if (to !== undefined) throw refused('subject', subject, 'no value if `to` has one')
  return undefined
}

/** Returns the options of a call that waits for members only if it has a timeout. */
function waitOptions(options) {
  const { timeoutMillis, signal } = args.options(options, ['timeoutMillis', 'signal'])
  return { timeout: args.optionalNumber('timeoutMillis', timeoutMillis), signal: args.signal(signal) }
}

/** Yields the answers of a request, without the event that ends them. */
async function* answers(stream) {
  for await (const event of stream) {
    if (event.type === 'answer') yield event
  }
}

module.exports = { Group }
