// The recipes for NestJS and Next.js, each with two replicas.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { io } from 'socket.io-client'

import { cluster, until, within } from '../helpers.mjs'
import { projectWith, root, succeed, usePackages } from '../packages.mjs'

usePackages()
process.env.NEXT_TELEMETRY_DISABLED = '1'

const URL_LINE = /http:\/\/127\.0\.0\.1:\d+/

async function recipe(name, ...packages) {
  const project = await projectWith(name, ...packages)
  cpSync(join(root, '..', 'examples', 'node', name), project, { recursive: true })
  return project
}

/** Starts a member that watches the replicas, and makes it the seed of all child processes. */
async function observe(t) {
  delete process.env.SEAFOAM_INITIAL_HOSTS
  const [observer] = await cluster(t, 1, { name: 'observer', suspicionFloorMillis: 5000 })
  Object.assign(process.env, {
    SEAFOAM_CLUSTER_NAME: observer.get('clusterName'),
    SEAFOAM_INITIAL_HOSTS: observer.localNode().address,
    SEAFOAM_ARBITER: 'none',
    SEAFOAM_LISTEN_PORT: '0',
    SEAFOAM_MULTICAST_ENABLED: 'false',
  })
  return observer
}

async function startReplica(t, cwd, name, ...args) {
  const env = { ...process.env, SEAFOAM_NAME: name, PORT: '0' }
  const child = spawn(process.execPath, args, { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] })
  t.after(() => child.kill('SIGKILL'))
  const replica = { name, child, output: '' }
  child.stdout.setEncoding('utf8').on('data', (text) => {
    replica.output += text
  })
  await until(`the address of ${name}`, () => URL_LINE.test(replica.output))
  return Object.assign(replica, { url: replica.output.match(URL_LINE)[0] })
}

async function assertLeaves({ name, child }, observer) {
  child.kill('SIGTERM')
  await within(`the exit of ${name}`, once(child, 'close'))
  await until(`the end of ${name}`, () => ['left', 'dead'].includes(observer.node(name).status))
  assert.equal(observer.node(name).status, 'left')
}

test('NestJS shares a chat and a limit, runs each task once, and finishes it before it leaves', async (t) => {
  // The oldest versions that fit together. testing/deployment/test_recipes.py has the newest.
  const parts = ['common', 'core', 'platform-express', 'platform-socket.io', 'websockets']
  const others = ['@nestjs/schedule@6', '@nestjs/throttler@6.4.0', 'typescript@5', '@types/node@26']
  const project = await recipe('nestjs', ...parts.map((part) => `@nestjs/${part}@11`), ...others)
  await succeed(project, 'npx', 'tsc')
  const observer = await observe(t)
  const replicas = []
  for (const name of ['a', 'b']) replicas.push(await startReplica(t, project, name, 'dist/main.js'))

  const clients = replicas.map(({ url }) => io(url, { transports: ['websocket'], reconnection: false }))
  t.after(() => clients.map((client) => client.close()))
  await until('both connections', () => clients.every((client) => client.connected))
  clients[1].emit('say', 'hello')
  assert.deepEqual(await within('the message', once(clients[0], 'said')), ['hello'])

  const statuses = []
  for (const { url } of [...replicas, ...replicas]) statuses.push((await fetch(url)).status)
  assert.deepEqual(statuses, [200, 200, 200, 429])

  const times = (word) =>
    replicas.flatMap(({ output }) => output.match(new RegExp(`(?<=${word} )\\d+`, 'g')) ?? [])
  const working = () => replicas.find(({ output }) => /began \d+\n$/.test(output))
  const earlier = times('began').length
  await until('three reports', () => times('began').length >= earlier + 3 && working())
  const worker = working()
  for (const replica of new Set([worker, ...replicas])) await assertLeaves(replica, observer)
  assert.deepEqual(times('finished'), times('began'))
  assert.equal(new Set(times('began')).size, times('began').length)
})

test('Next.js builds, has one member in each server, and hands its job over', async (t) => {
  const project = await recipe('nextjs', 'next@16', 'react@19', 'react-dom@19')
  const next = 'node_modules/next/dist/bin/next'
  const observer = await observe(t)
  assert.doesNotMatch(await succeed(project, process.execPath, next, 'build'), /listens on/)
  const start = (name) => startReplica(t, project, name, next, 'start', '--hostname', '127.0.0.1')
  const first = await start('a')
  await until('the job', () => first.output.includes('sends mail'))
  const second = await start('b')
  const members = async () => (await fetch(`${second.url}/members`)).json()
  await until('all members', async () => String(await members()) === 'a,b,observer')
  assert.doesNotMatch(second.output, /sends mail/)
  await assertLeaves(first, observer)
  await until('the takeover', () => second.output.includes('sends mail'))
})
