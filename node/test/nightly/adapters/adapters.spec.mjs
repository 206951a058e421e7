// Runs under Vitest, in a project that has the packages.

import { once } from 'node:events'

import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite'
import express from 'express'
import { rateLimit } from 'express-rate-limit'
import Keyv from 'keyv'
import { shared } from 'seafoam'
import { RateLimitStore } from 'seafoam/express-rate-limit'
import { KeyvStore } from 'seafoam/keyv'
import * as vitest from 'vitest'

const config = {
  clusterName: `adapters-${process.pid}`,
  arbiter: 'none',
  listenPort: 0,
  multicastEnabled: false,
}
const cluster = await shared(config)

keyvTestSuite(vitest, Keyv, () => new KeyvStore())
keyvIteratorTests(vitest, Keyv, () => new KeyvStore())

vitest.test('a namespace lists and clears its own keys, even long ones', async ({ expect }) => {
  const [own, other] = ['a', 'ab'].map((namespace) => new Keyv(new KeyvStore(), { namespace }))
  const keys = ['short', 'x'.repeat(2000)]
  for (const keyv of [own, other]) await keyv.setMany(keys.map((key, value) => ({ key, value })))
  const listed = []
  for await (const [, value] of own.iterator()) listed.push(value)
  await own.clear()
  expect([listed, await other.getMany(keys)]).toEqual([
    [0, 1],
    [0, 1],
  ])
  expect(await own.hasMany(keys)).toEqual([false, false])
})

vitest.test('two limiters share a count, and failures reach the application', async ({ expect }) => {
  const keyv = new Keyv(new KeyvStore(), { throwOnErrors: true })
  const app = express()
  for (const [path, passOnStoreError] of Object.entries({ '/strict': false, '/lenient': true })) {
    const limiter = rateLimit({
      limit: 2,
      windowMs: 3_600_000,
      passOnStoreError,
      store: new RateLimitStore({ prefix: 'both:' }),
    })
    app.get(path, limiter, (_, response) => response.end())
  }
  const server = app.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const status = async (path) => (await fetch(`http://127.0.0.1:${server.address().port}${path}`)).status
  expect([await status('/strict'), await status('/lenient'), await status('/strict')]).toEqual([
    200, 200, 429,
  ])

  await cluster.close()
  expect([await status('/strict'), await status('/lenient')]).toEqual([500, 200])
  for (const call of ['get', 'set', 'delete', 'clear', 'has'])
    await expect(keyv[call]('a', 1), call).rejects.toThrow()
  server.close()
})
