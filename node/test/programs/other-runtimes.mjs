// Imitates what differs in Bun and Deno. testing/hosts runs the real ones.

import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'

// Their call sites lack the position of the function.
const capture = Error.captureStackTrace
const withoutPosition = (site) =>
  new Proxy(
    {},
    { get: (_, name) => (/^getEnclosing/.test(String(name)) ? undefined : site[name]?.bind(site)) },
  )
Error.captureStackTrace = function captureStackTrace(target, from) {
  capture(target, from ?? captureStackTrace)
  if (Array.isArray(target.stack)) target.stack = target.stack.map(withoutPosition)
}
// Their contexts always follow promises. In Node 20, that begins with the first use of one.
new AsyncLocalStorage().enterWith(true)
const scope = new EventTarget()
globalThis.addEventListener = scope.addEventListener.bind(scope)

const { Cluster, setLogger } = await import('../../index.mjs')
const cluster = await Cluster.start({
  clusterName: crypto.randomUUID(),
  listenPort: 0,
  multicastEnabled: false,
  logLevel: 'warn',
  arbiter: 'none',
  workTimeoutMillis: 600_000,
})
let isWorking = false

const worker = {
  async run() {
    for await (const { signal } of cluster.leadership()) {
      isWorking = true
      await once(signal, 'abort')
      await sleep(200)
      isWorking = false
      return
    }
  },
}
const application = {
  async run() {
    worker.run()
    while (!isWorking) await sleep(5)
    await cluster.leave()
    console.log(isWorking ? 'the work overlaps' : 'the work has ended')
  },
}

const cases = {
  async named() {
    for await (const _ of cluster.leadership()) {
      await cluster.resign()
      break
    }
    for await (const _ of cluster.leadership({ job: 'migrate' })) {
      await cluster.leave()
      break
    }
    console.log('left')
  },
  sameName: () => application.run(),
  unnamed: () =>
    new Promise((resolve) => {
      setLogger((_, text) => resolve(console.log(text)))
      setImmediate(async () => {
        for await (const _ of cluster.leadership()) await cluster.leave().catch(() => {})
      })
    }),
  async unload() {
    await cluster.ready()
    const ping = cluster.ready(2, { timeoutMillis: 1 }).catch(() => 'the addon was called')
    scope.dispatchEvent(new Event('unload'))
    console.log(await Promise.race([ping, sleep(100, 'silent')]))
  },
}
await cases[process.argv[2]]()
process.exit(0)
