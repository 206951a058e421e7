import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import test from 'node:test'
import { Connection } from '../connection.js'
import { AnswerError, httpSource, setToken, streamParser } from '../source.js'
import { changed, member, snapshot } from './samples.js'

const stored = new Map()
globalThis.sessionStorage = /** @type {any} */ ({
  getItem: (/** @type {string} */ key) => stored.get(key) ?? null,
  setItem: (/** @type {string} */ key, /** @type {string} */ value) => stored.set(key, value),
})

test('events are found wherever the stream is cut', () => {
  const event = changed(member('ä', { tags: { text: 'a\nb' } }))
  const text = `: hello\n\nevent: status\r\ndata: ${JSON.stringify(event)}\r\n\r\ndata: {"kind":"merged",\ndata: "members":2}\n\n`
  for (const size of [1, 7, 64, 10_000]) {
    /** @type {ClusterEvent[]} */
    const found = []
    const parse = streamParser((each) => found.push(each))
    for (let at = 0; at < text.length; at += size) parse(text.slice(at, at + size))
    assert.deepEqual(found, [event, { kind: 'merged', members: 2 }], `pieces of ${size}`)
  }
})

test('requests carry the token, names are encoded, and errors keep their message', async (t) => {
  /** @type {string[]} */
  const asked = []
  const server = createServer((request, answer) => {
    asked.push(`${request.method} ${request.url} ${request.headers.authorization}`)
    const isRight = request.headers.authorization === 'Bearer s3cret'
    answer.writeHead(request.url?.includes('gone') ? 404 : isRight ? 200 : 401)
    const state = '{"millis":1,"members":[],"groups":{},"stuck_groups":{}}'
    answer.end(isRight && !request.url?.includes('gone') ? state : '{"error":{"message":"no such node"}}')
  })
  await new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve(null)))
  t.after(() => server.close())
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  const source = httpSource(`http://127.0.0.1:${port}/`)
  await assert.rejects(
    source.actions.ping(member('a')),
    (error) =>
      error instanceof AnswerError &&
      error.status === 401 &&
      /^This node asks for its token.*admin_token_file.*Enter token/.test(error.message),
  )
  setToken('s3cret')
  await source.snapshot()
  await assert.rejects(source.actions.ping(member('gone')), { message: 'No such node.' })
  assert.equal((await source.actions.ping(member('[::1]:9/x'))).millis, 1)
  assert.equal(asked.at(-1), 'POST /members/%5B%3A%3A1%5D%3A9%2Fx/ping Bearer s3cret')
})

/**
 * Runs a connection over answers that are given in advance, and returns what it reports until the
 * last one.
 * @type {(answers: (Error | null)[], retry?: boolean) => Promise<Connectivity[]>}
 */
function reports(answers, retry = false) {
  return new Promise((resolve) => {
    /** @type {Connectivity[]} */
    const found = []
    const source = /** @type {any} */ ({
      async snapshot() {
        const answer = answers.shift()
        if (answer) throw answer
        return snapshot([member('a')])
      },
      follow: (/** @type {() => void} */ opened) => {
        opened()
        // The stream ends at once, or, after the last answer, stays open.
        return answers.length ? Promise.resolve() : new Promise(() => resolve(found))
      },
    })
    const connection = new Connection(source, {
      connectivity(next) {
        found.push(next)
        if (retry) queueMicrotask(() => connection.retry())
      },
      expect: () => () => {},
      event() {},
      heard() {},
    })
    connection.run()
  })
}

test('an error keeps the case of a name at its start', async (t) => {
  const body = { error: { message: 'n1 does not run' } }
  t.mock.method(globalThis, 'fetch', async () => Response.json(body, { status: 409 }))
  await assert.rejects(httpSource('').tasks(), { message: 'n1 does not run.' })
})

test('the page connects again after a failure and after the end of the stream', async () => {
  const found = await reports([new Error('The node does not answer.'), null, null])
  assert.deepEqual(
    found.map(({ state }) => state),
    ['reconnecting', 'live', 'reconnecting', 'live'],
  )
  const reasons = found.flatMap((each) => ('reason' in each ? [each.reason] : []))
  assert.deepEqual(reasons, ['The node does not answer.', 'The node has ended the connection.'])
  const waits = found.flatMap((each) => ('retryAt' in each ? [each.retryAt] : []))
  assert.ok((waits[1] ?? 0) > (waits[0] ?? 0))
})

test('a refused page waits for a new token', async () => {
  const found = await reports([new AnswerError(401, 'No token'), new AnswerError(403, 'No'), null], true)
  assert.deepEqual(
    found.map(({ state }) => state),
    ['no token', 'refused', 'live'],
  )
})
