// The page of real applications in each setup: on one machine, with voters, with PostgreSQL, and with a key.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import test from 'node:test'
import { freePort } from '../../../../../node/test/ports.mjs'
import {
  appears,
  assertFits,
  click,
  events,
  field,
  heading,
  page,
  row,
  skip,
  slow,
  visit,
  writeBroadcast,
} from './browser.js'
import { until } from './nodes.js'
import { initdb, newCluster, startPostgres } from './setups.js'

/** The page promises 4 s. The rest is for a busy machine. */
const SILENCE_MILLIS = 10_000

const work = (/** @type {RegExp} */ name) => page.locator('#work').getByRole('row', { name })

/**
 * Waits until the verdict, the leader at the top and the list agree with `seafoam status`.
 * @type {(member: { command: (...words: string[]) => string }, leader: string | null) => Promise<void>}
 */
async function agree({ command }, leader) {
  await until(async () => {
    const status = JSON.parse(command('status', '--json'))
    const texts = (/** @type {string} */ selector) => page.locator(selector).allTextContents()
    const shown = await Promise.all(
      ['#verdict h2', '#facts :first-child dt + dd', '[data-rank=leader] b'].map(texts),
    )
    assert.deepEqual(shown, [[status.headlines[0].title], [leader ?? 'nobody'], leader ? [leader] : []])
    assert.equal(status.leader, leader)
  })
}

test('on one machine, the page and the command name the same leader', { skip }, async (t) => {
  const start = newCluster(t)
  const a = await start('a', ['leader'])
  await visit(a)
  await agree(a, 'a')
  const b = await start('b', ['leader'])
  await visit(b)
  await agree(b, 'a')
  await a.kill()
  await agree(b, 'b')
  await fetch(`${b.url}leave`, { method: 'POST' })
  await row('b').getByText('left').waitFor()
  await page.locator('#facts', { hasText: /\S/ }).waitFor({ state: 'detached' })
})

test('a follower that has left names no leader', { skip }, async (t) => {
  const start = newCluster(t)
  const a = await start('a', ['leader'])
  await visit(a)
  await agree(a, 'a')
  const b = await start('b', ['leader'])
  await visit(b)
  await agree(b, 'a')
  await fetch(`${b.url}leave`, { method: 'POST' })
  await row('b').getByText('left').waitFor()
  await page.locator('[data-rank=leader]').waitFor({ state: 'detached' })
  for (const path of ['leader', 'status', 'members', 'members/a'])
    assert.doesNotMatch(await (await fetch(b.url + path)).text(), /"rank":"leader"|"leader":["{]/, path)
})

test('the view of work follows a job to its next member', { skip }, async (t) => {
  const start = newCluster(t)
  const a = await start('a', ['job'])
  await visit(a)
  await appears('ticker on a')
  await visit(await start('b', ['job']))
  await click('Work')
  await work(/^ticker a /).waitFor()
  await a.kill()
  await work(/^ticker b /).waitFor()
  await work(/^job:ticker b /).waitFor()
  await appears('ticker on b')
})

test('a frozen node is reported within seconds, and an idle one is not', { skip }, async (t) => {
  const a = await newCluster(t)('a')
  let streams = 0
  page.on('request', (request) => request.url().includes('/events') && streams++)
  await visit(a)
  await row('a')
    .locator('.uptime', { hasText: /^([7-9]|\d\d) s/ })
    .waitFor()
  assert.equal(streams, 1)
  a.child.kill('SIGSTOP')
  const stoppedAt = Date.now()
  await heading('No connection to a').waitFor({ timeout: SILENCE_MILLIS })
  // The last keep-alive is at most a second older.
  const times = [0, 1000, 2000].map((age) => new Date(stoppedAt - age).toLocaleTimeString('en-GB'))
  assert.match(await page.locator('#verdict').innerText(), new RegExp(`state of (${times.join('|')})`))
  a.child.kill('SIGCONT')
  await heading('a is alone').waitFor()
})

test('with a key, the page needs the link of the command, and says when its token has expired', {
  skip,
}, async (t) => {
  const start = newCluster(t, { SEAFOAM_KEYS: 'ab'.repeat(32) })
  const first = await start('a')
  await page.goto(first.url)
  await page.locator('dialog', { hasText: /asks for its token.*seafoam page/ }).waitFor()
  assert.equal(await page.locator('.row').count(), 0)
  await visit({ url: first.command('page', '--no-open') })
  await first.kill()
  const second = await start('a', [], first.variables)
  await page.locator('dialog', { hasText: /has expired.*seafoam page/ }).waitFor()
  await field('Token').fill(second.command('keys', 'token'))
  await Promise.all([page.waitForEvent('load'), click('Continue')])
  await writeBroadcast()
  await click(/Send to/)
  await appears('Confirmed by 0 members.')
})

test('without a quorum, each list of work says why it is unknown', { skip: slow }, async (t) => {
  const ports = { a: await freePort(), b: await freePort(), c: await freePort() }
  const voters = Object.entries(ports).map(([name, port]) => `${name}=127.0.0.1:${port}`)
  const start = newCluster(t, { SEAFOAM_LIGHTHOUSES: voters.join() })
  const [a, ...others] = await Promise.all(
    Object.entries(ports).map(([name, port]) => start(name, [], { SEAFOAM_LISTEN_PORT: `${port}` })),
  )
  assert.ok(a)
  await visit(a)
  await page.locator('[data-rank=leader]').waitFor()
  await agree(a, await page.locator('[data-rank=leader] b').textContent())
  for (const other of others) await other.kill()
  await agree(a, null)
  await click('Work')
  for (const title of ['Scheduled tasks', 'Locks']) {
    const part = page.locator('#work section', { has: heading(`${title} (unknown)`) })
    assert.match(await part.locator('p').innerText(), /b, c/)
  }
  assert.doesNotMatch(await page.locator('#work').innerText(), /0\.1\.0/)
  // The request `cached` has the states that the voters reported while they could not vote yet.
  for (const { variables } of others) await start(variables.SEAFOAM_NAME, [], variables)
  const status = await until(async () => {
    const text = await (await fetch(`${a.url}status?cached=true`)).text()
    assert.match(text, /"leader":"/)
    return text
  })
  assert.doesNotMatch(status, /Nobody can be elected/)
})

test('before the first leader, the page names the arbiter', { skip }, async (t) => {
  const url = `postgres://shop@127.0.0.1:${await freePort()}/postgres?sslmode=disable`
  await visit(await newCluster(t, { SEAFOAM_ARBITER: url })('a'))
  await page.locator('#facts').getByText('by the arbiter').waitFor()
})

test('with PostgreSQL, the page shows tasks, locks, failing jobs and an outage', {
  skip: slow || (!initdb && 'PostgreSQL is not installed'),
}, async (t) => {
  const postgres = await startPostgres(t)
  const start = newCluster(t, { SEAFOAM_ARBITER: postgres.url })
  const name = 'payments-api-production-eu-a-deployment-5d8f7c9b64-x2k9p-x0000'
  const a = await start('a', ['job', 'lock'])
  await visit(a)
  await agree(a, 'a')
  const other = await start(name, ['job', 'failing', 'task'])
  await click('Work')
  await work(/^ticker a /).waitFor()
  await work(/^migration a /).waitFor()
  await work(new RegExp(`^report failed.* ${name.slice(0, 47)}…`)).waitFor()
  await page
    .locator('#work')
    .getByText(/The job broken .*<b>disk full<\/b>/)
    .waitFor()
  await page.setViewportSize({ width: 320, height: 640 })
  await assertFits()
  await other.kill()
  await postgres.stop()
  await heading('Locks (unknown)').waitFor()
  await work(/^Job ticker Worker a /).waitFor({ state: 'detached' })
  await agree(a, null)
})

test('a clean restart of the node is no outage in Events', { skip }, async (t) => {
  const ports = { a: await freePort(), b: await freePort(), c: await freePort() }
  const voters = Object.entries(ports).map(([name, port]) => `${name}=127.0.0.1:${port}`)
  const start = newCluster(t, { SEAFOAM_LIGHTHOUSES: voters.join() })
  const [a] = await Promise.all(
    Object.entries(ports).map(([name, port]) =>
      start(name, [], { SEAFOAM_LISTEN_PORT: `${port}`, SEAFOAM_LEADER_ELIGIBLE: `${name !== 'a'}` }),
    ),
  )
  assert.ok(a)
  await visit(a)
  await page.locator('[data-rank=leader]').waitFor()
  a.child.kill('SIGTERM')
  await once(a.child, 'exit')
  await start('a', [], a.variables)
  await appears('The page had no connection')
  await heading('All 3 members are healthy').waitFor()
  const lines = (await events()).reverse()
  assert.ok(lines.includes('a left') && lines.includes('a restarted'), `${lines}`)
  assert.doesNotMatch(lines.slice(lines.indexOf('a left')).join(), /quorum|joined/)
})

test('a node without peers shows what it finds in the arbiter, and says what it cannot see', {
  skip: skip || (!initdb && 'PostgreSQL is not installed'),
}, async (t) => {
  const postgres = await startPostgres(t)
  const settings = { SEAFOAM_PEERS_ENABLED: 'false', SEAFOAM_INITIAL_HOSTS: '' }
  const start = newCluster(t, { SEAFOAM_ARBITER: postgres.url, ...settings })
  const p = await start('p', ['leader', 'job'])
  await until(() => assert.match(p.command('work'), /ticker +p /))
  await until(() => assert.match(p.command('status'), /p leads/))
  const q = await start('q', ['leader', 'job'])
  await visit(q)
  await page.locator('#facts', { hasText: /^Leaderanother process/ }).waitFor()
  await page.locator('#verdict', { hasText: 'peers_enabled = false' }).waitFor()
  await click('Work')
  await work(/^ticker p /).waitFor()
  await appears('cannot see which other processes wait')
  await click('Close')
  q.child.kill('SIGTERM')
  await heading(/q has closed|No connection/).waitFor()
  assert.doesNotMatch((await events()).join(), /no leader|Nobody/)
})
