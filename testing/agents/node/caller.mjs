// The role `caller`.

import { Cluster } from '../../../node/index.mjs'
import { say } from './output.mjs'

const [name, call, payload] = process.argv.slice(3)
const cluster = await Cluster.start()
const group = cluster.group(name)
const options = { timeoutMillis: Infinity }

try {
  await group.ready(2)
  if (call === 'request') await group.request('callee', payload, options)
  else if (call === 'stream') for await (const _ of group.stream('callee', payload)) say('part')
  else for await (const { failure } of group.ask(payload, options)) if (failure) throw failure
  say('end ok')
} catch (error) {
  say(`end ${error.code} ${Number(error.isMemberGone)}`)
}
await cluster.abort()
