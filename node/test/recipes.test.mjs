// The recipes of docs/reference/python.md, each in two processes.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'

import { WebSocket } from 'ws'

import { example, withPackages } from './examples.mjs'
import { cluster, ENDLESS, seedOf, slow, until, within } from './helpers.mjs'

// The examples inherit this lease, so that no stall moves a job.
process.env.SEAFOAM_LEADER_LEASE_MILLIS = String(ENDLESS)

/** Returns the standard error without the warnings of node-cron about seconds that a stall has skipped. */
const errorsOf = (program) => program.errors().replace(/^.*NODE-CRON.*missed execution.*\n/gm, '')

/** Starts an example twice, and waits for the first line of each. */
async function twice(t, file) {
  const [folder, [seed]] = [withPackages(t), await cluster(t, 1, { heartbeatMillis: 500 })]
  const start = async (name) => {
    const started = example(t, file, name, ...seedOf(seed), folder, [folder])
    const printed = []
    started.lines.on('line', (line) => printed.push(line))
    await until(`the start of ${name}`, () => printed.length > 0 || errorsOf(started))
    assert.equal(errorsOf(started), '')
    return { ...started, folder, printed, url: printed.shift().split(' ').at(-1) }
  }
  return [await start('ada'), await start('grace')]
}

async function stop(program) {
  program.stop('SIGTERM')
  assert.deepEqual([await within('the end', program.exit), errorsOf(program)], [[0, null], ''])
}

const sideBySide = (name, body) => describe(name, { concurrency: true }, body)

function recipes() {
  test('a write in one process evicts the entry of the LRU cache in the other', async (t) => {
    const [ada, grace] = await twice(t, 'lru_cache.mjs')
    const read = async ({ url }, init) => (await fetch(`${url}/price`, init)).text()
    writeFileSync(join(ada.folder, 'price'), '1')
    assert.equal(await read(ada), '1')
    writeFileSync(join(ada.folder, 'price'), 'unannounced')
    assert.equal(await read(ada), '1')
    assert.equal(await read(grace, { method: 'PUT', body: '2' }), '2')
    await until('the new price', async () => (await read(ada)) === '2')
    await Promise.all([ada, grace].map(stop))
  })

  test('each run of a job happens once, and the jobs go on without their leader', async (t) => {
    const both = await twice(t, 'cron_once.mjs')
    const runs = (job, ...programs) =>
      programs.flatMap(({ printed }) => printed).filter((line) => line.startsWith(job))
    await until('runs of both jobs', () =>
      ['report', 'cleanup'].every((job) => runs(job, ...both).length >= 2),
    )
    const [leader, other] = runs('cleanup', both[0]).length > 0 ? both : both.toReversed()
    assert.deepEqual(runs('cleanup', other), [])
    await stop(leader)
    const reports = runs('report', other).length
    await until(
      'later runs',
      () => runs('cleanup', other).length > 0 && runs('report', other).length > reports,
    )
    await stop(other)
    const all = runs('', ...both)
    assert.deepEqual(all, [...new Set(all)])
  })

  test('the users of a process are online until they leave or it is killed', async (t) => {
    const [ada, grace] = await twice(t, 'presence.mjs')
    const visit = async ({ url }, user) => {
      const socket = new WebSocket(`${url}/${user}`).on('message', (text) => {
        socket.online = JSON.parse(text).join()
      })
      t.after(() => socket.terminate())
      await within('the connection', once(socket, 'open'))
      return socket
    }
    const [a, b, c] = [await visit(ada, 'a'), await visit(grace, 'b'), await visit(grace, 'c')]
    await until('all users', () => [a, b, c].every(({ online }) => online === 'a,b,c'))
    c.close()
    await until('two users', () => a.online === 'a,b')
    grace.stop('SIGKILL')
    await until('one user', () => a.online === 'a')
    await stop(ada)
  })
}

slow('recipes', recipes, sideBySide)
