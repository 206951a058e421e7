// The page in a browser, with the mock or with real nodes. See endpoint.js.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { createRequire } from 'node:module'
import test, { after, afterEach, before, beforeEach } from 'node:test'
import { chromium as executablePath, QUIET, startEndpoint, startMock } from './endpoint.js'
import { PROGRAM, startNodes } from './nodes.js'

// The tools of JavaScript are installed in one place, for all of the project.
const require = createRequire(new URL('../../../../../node/package.json', import.meta.url))
const { chromium } = /** @type {typeof import('playwright-core')} */ (require('playwright-core'))

const WAIT_MILLIS = 60_000
const skip = executablePath ? false : 'Chromium is not installed'

const isReal = process.env.SEAFOAM_PAGE === 'nodes'
const needsMock = skip || (isReal && 'runs only with the mock endpoint, in the step `page`')
// With real nodes, each push runs only the tests of reading, writing and the token.
const isLeftOut = isReal && process.env.SLOW_TESTS !== '1'
const needsNodes = skip || (!isReal && 'runs only with real nodes')
const slowIfReal = skip || (isLeftOut && 'slow; runs with SLOW_TESTS=1')

/** @type {import('./endpoint.js').Endpoint} */
let endpoint
/** @type {import('playwright-core').Browser} */
let browser
/** @type {import('playwright-core').Page} */
let page
/** Everything that the page must not do. @type {string[]} */
let faults = []

before(async () => {
  if (skip) return
  endpoint = await startEndpoint()
  browser = await chromium.launch({ executablePath, args: QUIET })
})
after(async () => {
  await browser?.close()
  endpoint?.stop()
})
afterEach(() => page?.context().close())
beforeEach(async () => {
  if (skip) return
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 } })
  page = await context.newPage()
  page.setDefaultTimeout(WAIT_MILLIS)
  faults = []
  page.on('pageerror', (error) => faults.push(error.message))
  page.on('console', (message) => {
    // Chromium reports refused requests by itself; some tests want them.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load'))
      faults.push(message.text())
  })
  page.on('request', (request) => {
    if (!request.url().startsWith(endpoint.url)) faults.push(`asked for ${request.url()}`)
  })
})

/** Opens the page of a node, with its token. @type {(url?: string, token?: string) => Promise<void>} */
async function open(url = endpoint.url, token = endpoint.token) {
  await page.goto(url)
  if (token) {
    await field('Token').fill(token)
    await click('Continue')
  }
  await page.locator('body[data-state=live]').waitFor()
}

/** @type {(path: string, options?: RequestInit) => Promise<Response>} */
const ask = (path, options) =>
  fetch(endpoint.url + path, { ...options, headers: { Authorization: `Bearer ${endpoint.token}` } })

const read = async (/** @type {string} */ path) => (await ask(path)).json()

/** Waits until the endpoint reports a death. */
async function nextDeath() {
  const answer = await ask('events?initial=true&kinds=status')
  const reader = answer.body?.pipeThrough(new TextDecoderStream()).getReader()
  let text = ''
  while (!/"status": ?"dead"/.test(text)) text += (await reader?.read())?.value
  await reader?.cancel()
}

const click = (/** @type {string | RegExp} */ name) => page.getByRole('button', { name }).click()
const appears = (/** @type {string | RegExp} */ text) => page.getByText(text).waitFor()
const heading = (/** @type {string} */ name) => page.getByRole('heading', { name })
const field = (/** @type {string} */ name) => page.getByRole('textbox', { name })
const row = (/** @type {string} */ name) => page.locator(`.row[data-name="${name}"]`)

test('every member appears, and who leads', { skip }, async () => {
  await open()
  const { members, local } = await read('members')
  const { leader } = await read('leader')
  for (const { name } of members) await row(name).waitFor()
  assert.equal(await page.locator('.row').count(), members.length)
  assert.match((await row(local).textContent()) ?? '', /this node/)
  if (leader) await page.locator('#facts', { hasText: leader.name }).waitFor()
  assert.deepEqual(faults, [])
})

test('a killed member turns dead, and a click says why', { skip: slowIfReal }, async () => {
  await open()
  await row(endpoint.victim).filter({ hasText: 'alive' }).waitFor()
  await click('Pause')
  // Only the event can tell the page, and not its periodic read.
  await page.route(/\/members(\?|$)/, (route) => route.abort())
  const death = nextDeath()
  await endpoint.kill()
  await death
  await row(endpoint.victim).filter({ hasText: 'dead' }).waitFor()
  await page.unrouteAll()
  assert.equal(await page.locator('#timeline li', { hasText: `${endpoint.victim} is dead` }).count(), 0)
  await click(/Resume \(\d+ new\)/)
  await heading(`${endpoint.victim} is dead`).waitFor()
  await page.locator('#timeline li', { hasText: `${endpoint.victim} is dead` }).waitFor()
  await row(endpoint.victim).click()
  await page.getByRole('region', { name: 'Reason' }).getByText('The process has ended.').waitFor()
  assert.match(page.url(), /member=/)
  await page.reload()
  await appears('It was declared dead')
  assert.deepEqual(faults, [])
})

test('a member can be pinged, and gets a message', { skip: slowIfReal }, async () => {
  await open()
  const { members, local } = await read('members?status=alive')
  const other = members.find((/** @type {Member} */ { name }) => name !== local).name
  await row(other).click()
  await click('Ping')
  await appears(/Answered in \d/)
  await click('Send a message')
  await field('Text').fill('hello')
  await click(`Send to ${other}`)
  await appears(`${other} has received it.`)
  assert.deepEqual(faults, [])
})

test('a broadcast shows who confirmed it', { skip }, async () => {
  await open()
  await click('Actions')
  await click('Broadcast')
  await field('Text').fill('x'.repeat(2000))
  await click(/Send to/)
  assert.equal(await page.getByText('Confirmed by').count(), 0, 'a long text is not sent')
  await field('Text').fill('hello')
  await click(/Send to/)
  await appears(/Confirmed by \d+ member/)
  assert.deepEqual(faults, [])
})

test('tags can be edited, and are never HTML', { skip: slowIfReal }, async (t) => {
  await open()
  const { local } = await read('members')
  const tag = '<img src=x onerror=alert(1)>'
  t.after(() => ask('tags', { method: 'PATCH', body: JSON.stringify({ note: null }) }))
  await click('Actions')
  await click('Edit tags')
  const tags = await field('Tags').inputValue()
  await field('Tags').fill(`${tags}\nnote=${tag}`)
  await click('Save')
  await row(local).getByText(`note=${tag}`, { exact: true }).waitFor()
  assert.equal((await read('tags')).note, tag)
  assert.equal(await page.locator('img').count(), 1, 'only the logo')
  assert.deepEqual(faults, [])
})

test('nothing works without the token', { skip }, async () => {
  for (const path of ['broadcast', 'leader/resign', `members/${endpoint.victim}/ping`]) {
    const answer = await fetch(endpoint.url + path, { method: 'POST', body: 'x' })
    assert.equal(answer.status, 401, path)
  }
  await open()
  await page.evaluate(() => sessionStorage.setItem('seafoam-token', 'wrong'))
  await click('Actions')
  await click('Broadcast')
  await field('Text').fill('hello')
  await click(/Send to/)
  await page.locator('dialog [data-tone=bad]').waitFor()
  await page.reload()
  await heading('A token is required').waitFor()
  assert.equal(await page.locator('.row').count(), 0)
})

test('with a key, reading needs no token, and sending does', { skip: needsNodes }, async (t) => {
  const key = 'ab'.repeat(32)
  const nodes = await startNodes(key)
  t.after(nodes.stop)
  await open(nodes.url, '')
  await nodes.kill()
  await row(nodes.victim).filter({ hasText: 'dead' }).waitFor()
  assert.equal(await page.locator('dialog[open]').count(), 0)

  const broadcast = async () => {
    await click('Actions')
    await click('Broadcast')
    await field('Text').fill('hello')
    await click(/Send to/)
  }
  await broadcast()
  await page.getByText('Enter it under Actions.').waitFor()
  await click('Close')
  const words = ['keys', 'token', '--admin', new URL(nodes.url).host]
  const token = execFileSync(PROGRAM, words, { env: { SEAFOAM_KEYS: key }, encoding: 'utf8' })
  await click('Actions')
  await click('Enter token')
  await field('Token').fill(token.trim())
  await Promise.all([page.waitForEvent('load'), click('Continue')])
  await page.locator('body[data-state=live]').waitFor()
  await broadcast()
  await page.getByText('Confirmed by 1 member.').waitFor()
})

test('the list works by keyboard', { skip: slowIfReal }, async () => {
  await open()
  await page.getByLabel('Search members').focus()
  const rows = page.locator('.row:not([hidden])')
  while (!(await rows.first().evaluate((element) => element === document.activeElement)))
    await page.keyboard.press('Tab')
  await page.keyboard.press('ArrowDown')
  const name = await rows.nth(1).getAttribute('data-name')
  await page.keyboard.press('Enter')
  await page
    .getByRole('complementary', { name: 'Details' })
    .getByRole('heading', { name: name ?? '', exact: true })
    .waitFor()
  await page.keyboard.press('Escape')
  assert.ok(
    await rows.nth(1).evaluate((element) => element === document.activeElement),
    'the focus returns to the row',
  )
})

test('a search stays in the address, and the page fits a phone', { skip: slowIfReal }, async () => {
  await open()
  await page.getByLabel('Search members').fill(endpoint.victim)
  await page.locator('.row:not([hidden])').nth(1).waitFor({ state: 'detached' })
  assert.match(page.url(), /\?q=/)
  await page.setViewportSize({ width: 360, height: 640 })
  await page.reload()
  await row(endpoint.victim).click()
  await click('Close')
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= 360))
})

test('the view of work loads on demand and keeps keys as text', { skip: slowIfReal }, async () => {
  let requests = 0
  page.on('request', (request) => {
    if (request.url().includes('/work?')) requests += 1
  })
  await open()
  assert.equal(requests, 0)
  await page.getByRole('button', { name: 'Work', exact: true }).click()
  const view = page.getByRole('dialog', { name: 'Work' })
  const rows = [/^<img src=x> none: worker-1 has been silent/, /^mailer db-1 28771234567890 12 min/]
  rows.push(/^logins 7 1 KiB \(25 %\) db-1 available/)
  if (isReal) await view.getByText('No member reports shared keys or jobs.').waitFor()
  else for (const name of rows) await view.getByRole('row', { name }).waitFor()
  assert.equal(await page.locator('img').count(), 1, 'only the logo')
  assert.deepEqual([requests, faults], [1, []])
})

/**
 * Starts a mock for one test, and returns a function that changes its cluster.
 * @type {(t: import('node:test').TestContext, ...options: string[]) => Promise<(action: string, name: string) => Promise<unknown>>}
 */
async function ownMock(t, ...options) {
  const mock = await startMock(...options)
  t.after(mock.stop)
  endpoint = { ...endpoint, url: mock.url, token: '' }
  return (action, name) => fetch(`${mock.url}mock/${action}?name=${name}`, { method: 'POST' })
}

const focused = () => page.evaluate(() => document.activeElement?.getAttribute('data-name'))

test('the dead are found by search, and forgotten', { skip: slowIfReal }, async () => {
  await open()
  await endpoint.kill()
  await row(endpoint.victim).filter({ hasText: 'dead' }).waitFor()
  await page.keyboard.press('/')
  await page.keyboard.type(`${endpoint.victim} dead`)
  await click('Forget 1 dead')
  await click('Forget 1 member')
  await row(endpoint.victim).waitFor({ state: 'detached' })
  assert.equal((await ask(`members/${endpoint.victim}`)).status, 404)
  assert.deepEqual(faults, [])
})

test('a cluster without voters shows its running jobs', { skip: needsMock }, async (t) => {
  await ownMock(t, '--story', 'fallback')
  await open()
  await page.locator('#facts', { hasText: /^Jobs1 runningmailer on db-1$/ }).waitFor()
})

test('a large cluster shows its zones and versions', { skip: needsMock }, async (t) => {
  await ownMock(t, '--members', '48', '--datacenters', '0')
  await open()
  const shown = page.locator('.row:not([hidden])')
  await click(/^zone=eu-2/)
  assert.equal(await shown.count(), 12)
  await click('shop 2.15')
  assert.equal(await shown.count(), 16)
  await shown.first().click()
  await page
    .locator('#details dl', { hasText: /shop 2.15.*python.*host-\d+Process40\d\d.*Uptime3 d/ })
    .waitFor()
  assert.deepEqual(faults, [])
})

test('a row keeps the focus when its member dies, and its duration runs', {
  skip: needsMock,
}, async (t) => {
  const change = await ownMock(t, '--members', '6')
  await open()
  await page.route('**/members', () => {}) // no snapshot redraws the row
  await row('db-1').focus()
  await page.keyboard.press('ArrowDown')
  const name = (await focused()) ?? ''
  await change('kill', name)
  await row(name)
    .getByText(/dead for [1-9]/)
    .waitFor()
  assert.equal(await focused(), name)
})

test('long names and other writing directions stay in their place', { skip: needsMock }, async (t) => {
  await ownMock(t, '--members', '9', '--story', 'names')
  await open()
  await row('constructor').getByText('constructor=a\\u202eb').waitFor()
  const lefts = await page
    .locator('#verdict bdi')
    .evaluateAll((all) => all.map((each) => each.getBoundingClientRect().left))
  assert.deepEqual([lefts.length, lefts], [3, [...lefts].sort((a, b) => a - b)])
  await page.setViewportSize({ width: 360, height: 640 })
  const long = row('x'.repeat(253))
  assert.ok(await long.locator('.status').evaluate((cell) => cell.clientWidth >= cell.scrollWidth))
  await long.click()
  await appears('The process has ended.')
  for (const part of ['html', '#details'])
    assert.ok(await page.locator(part).evaluate(({ scrollWidth }) => scrollWidth <= 360), part)
  assert.deepEqual(faults, [])
})

test('pods show the ends of their names, and those that left come last', {
  skip: needsMock,
}, async (t) => {
  await ownMock(t, '--members', '7', '--datacenters', '0', '--story', 'deployment')
  await page.setViewportSize({ width: 1366, height: 768 })
  await open()
  await page.getByRole('rowheader', { name: 'Left · 2' }).waitFor()
  const statuses = await page.locator('.row .status').allTextContents()
  assert.deepEqual(statuses.slice(-3), ['alive', 'left', 'left'])
  /** Returns the hidden pixels at the beginning and the end of a name. */
  const hidden = () =>
    page
      .locator('.row[data-name^=shop] b')
      .first()
      .evaluate((box) => {
        const [outer, inner] = [box, box.children[0] ?? box].map((each) => each.getBoundingClientRect())
        return outer && inner ? [outer.left - inner.left, inner.right - outer.right].map(Math.round) : []
      })
  assert.deepEqual(await hidden(), [0, 0])
  await page.setViewportSize({ width: 320, height: 640 })
  const [beginning = 0, end] = await hidden()
  assert.deepEqual([beginning > 0, end], [true, 0])
  assert.deepEqual(faults, [])
})

test('a member whose program hangs is marked, with advice', { skip: needsMock }, async (t) => {
  const change = await ownMock(t, '--members', '6')
  await change('hang', 'worker-1')
  await open()
  await heading('worker-1 does not read from a group').waitFor()
  await row('worker-1').getByText('alive, does not read').waitFor()
  await row('worker-1').getByText('not read: chat and <img src=x>').waitFor()
  await row('worker-1').click()
  const card = page.getByRole('region', { name: 'Groups' })
  await card.getByText('Its program does not read from the groups chat and <img src=x>.').waitFor()
  await card.getByText('The process hangs, or one of its handlers waits').waitFor()
  assert.equal(await page.locator('img').count(), 1, 'only the logo')
  assert.deepEqual(faults, [])
})

test('without a connection the data is marked as old', { skip: needsMock }, async (t) => {
  const first = await startMock('--members', '3')
  t.after(first.stop)
  endpoint = { ...endpoint, url: first.url }
  await open(first.url, '')
  first.stop()
  await heading('No connection to db-1').waitFor()
  await appears('What you see is the state of')
  assert.equal(await page.locator('.row').count(), 3)
  const second = await startMock('--members', '4', '--port', new URL(first.url).port)
  t.after(second.stop)
  await heading('All 4 members are healthy').waitFor()
})
