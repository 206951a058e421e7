// The page in a browser, with the mock or with real nodes. See endpoint.js.

import assert from 'node:assert/strict'
import test, { after, before } from 'node:test'
import {
  appears,
  assertFits,
  click,
  events,
  field,
  heading,
  isInView,
  page,
  row,
  skip,
  visit,
  writeBroadcast,
} from './browser.js'
import { startEndpoint, startMock } from './endpoint.js'

const isReal = process.env.SEAFOAM_PAGE === 'nodes'
const needsMock = skip || (isReal && 'runs only with the mock endpoint, in the step `page`')
// With real nodes, each push runs only the tests of reading, writing and the token.
const isLeftOut = isReal && process.env.SLOW_TESTS !== '1'
const slowIfReal = skip || (isLeftOut && 'slow; runs with SLOW_TESTS=1')

/** @type {import('./endpoint.js').Endpoint} */
let endpoint

before(async () => {
  if (!skip) endpoint = await startEndpoint()
})
after(() => endpoint?.stop())

const open = () => visit(endpoint)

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

test('every member appears, and who leads', { skip }, async () => {
  await open()
  const { members, local } = await read('members')
  const { leader } = await read('leader')
  for (const { name } of members) await row(name).waitFor()
  assert.equal(await page.locator('.row').count(), members.length)
  assert.match((await row(local).textContent()) ?? '', /this node/)
  if (leader) await page.locator('#facts', { hasText: leader.name }).waitFor()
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
})

test('nothing works without the token', { skip }, async () => {
  for (const path of ['broadcast', 'leader/resign', `members/${endpoint.victim}/ping`]) {
    const answer = await fetch(endpoint.url + path, { method: 'POST', body: 'x' })
    assert.equal(answer.status, 401, path)
  }
  await open()
  await page.evaluate(() => sessionStorage.setItem('seafoam-token', 'wrong'))
  await page.reload()
  await heading('A token is required').waitFor()
  assert.equal(await page.locator('.row').count(), 0)
})

test('a token is checked when it is entered, and may have spaces around it', { skip }, async () => {
  await page.goto(endpoint.url)
  await appears(/asks for its token.*admin_token_file/)
  await field('Token').fill('wrong')
  await click('Continue')
  await page.locator('dialog [data-tone=bad]', { hasText: 'The token is wrong.' }).waitFor()
  assert.equal(await page.evaluate(() => sessionStorage.length), 0)
  await field('Token').fill(` ${endpoint.token} `)
  await click('Continue')
  await page.locator('body[data-state=live]').waitFor()
})

test('a link brings its token into an open tab, and leaves it out of the address', { skip }, async () => {
  await page.goto(endpoint.url)
  await field('Token').waitFor()
  await open()
  assert.equal(page.url(), endpoint.url)
})

test('a double click and a second Enter send one broadcast', { skip }, async () => {
  /** @type {(string | null)[]} */
  const sent = []
  page.on('request', (request) => request.method() === 'POST' && sent.push(request.postData()))
  await open()
  await writeBroadcast()
  await page.getByRole('button', { name: /Send to/ }).dblclick({ delay: 100 })
  await appears('Confirmed by')
  await page.keyboard.press('Enter')
  await field('Text').fill('again')
  await Promise.all([page.waitForResponse(/broadcast/), click(/Send to/)])
  assert.deepEqual(sent, ['hello', 'again'])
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
  if (isReal) await view.getByRole('heading', { name: 'Jobs', exact: true }).waitFor()
  else for (const name of rows) await view.getByRole('row', { name }).waitFor()
  assert.equal(await page.locator('img').count(), 1, 'only the logo')
  await view.getByText(/Only maps that .* has opened/).waitFor()
})

/**
 * Starts a mock for one test. Returns it with a function that changes its cluster.
 * @param {import('node:test').TestContext} t @param {string[]} options
 */
async function ownMock(t, ...options) {
  const mock = await startMock(...options)
  const shared = endpoint
  t.after(() => {
    mock.stop()
    endpoint = shared
  })
  endpoint = { ...endpoint, url: mock.url, token: '' }
  /** @type {(action: string, name: string) => Promise<unknown>} */
  const change = (action, name) => fetch(`${mock.url}mock/${action}?name=${name}`, { method: 'POST' })
  return { ...mock, change }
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
})

test('a cluster without voters shows its leader and its running jobs', { skip: needsMock }, async (t) => {
  await ownMock(t, '--story', 'fallback')
  await open()
  await page.locator('#facts', { hasText: /^Leaderdb-2.*Jobs1 runningmailer on db-1$/ }).waitFor()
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
})

test('a row keeps the focus when its member dies, and its duration runs', {
  skip: needsMock,
}, async (t) => {
  const { change } = await ownMock(t, '--members', '6')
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
  // The verdict has its own request, and can be replaced between two calls.
  const names = page.locator('#verdict bdi')
  /** @type {number[]} */
  let lefts = []
  while (lefts.length === 0) {
    await names.first().waitFor()
    lefts = await names.evaluateAll((all) => all.map((each) => each.getBoundingClientRect().left))
  }
  assert.deepEqual([lefts.length, lefts], [3, [...lefts].sort((a, b) => a - b)])
  await page.setViewportSize({ width: 360, height: 640 })
  const long = row('x'.repeat(253))
  assert.ok(await long.locator('.status').evaluate((cell) => cell.clientWidth >= cell.scrollWidth))
  await long.click()
  await appears('The process has ended.')
  for (const part of ['html', '#details'])
    assert.ok(await page.locator(part).evaluate(({ scrollWidth }) => scrollWidth <= 360), part)
})

test('pods that left come last', {
  skip: needsMock,
}, async (t) => {
  await ownMock(t, '--members', '7', '--datacenters', '0', '--story', 'deployment')
  await page.setViewportSize({ width: 1366, height: 768 })
  await open()
  await page.getByRole('rowheader', { name: 'Left · 2' }).waitFor()
  const statuses = await page.locator('.row .status').allTextContents()
  assert.deepEqual(statuses.slice(-3), ['alive', 'left', 'left'])
})

test('a member whose program hangs is marked, with advice', { skip: needsMock }, async (t) => {
  const { change } = await ownMock(t, '--members', '6')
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
})

test('without a connection the data is marked as old', { skip: needsMock }, async (t) => {
  const first = await ownMock(t, '--members', '3')
  await open()
  first.stop()
  await heading('No connection to db-1').waitFor()
  await appears('What you see is the state of')
  assert.equal(await page.locator('.row').count(), 3)
  await writeBroadcast()
  await click(/Send to/)
  await page
    .locator('dialog')
    .getByText(/does not answer. Check that it runs/)
    .waitFor()
  await click('Close')
  await click('Work')
  await heading('Locks (unknown)').waitFor()
  assert.doesNotMatch(await page.locator('#work').innerText(), /fetch/)
  const second = await startMock('--members', '4', '--port', new URL(first.url).port)
  t.after(second.stop)
  await page.getByRole('row', { name: /^mailer db-1/ }).waitFor()
  await click('Close')
  await heading('All 4 members are healthy').waitFor()
})

/**
 * Reads the next response to a request, and withholds it. Returns a function that delivers it.
 * @type {(pattern: string) => Promise<() => Promise<void>>}
 */
const withhold = (pattern) =>
  new Promise((resolve) => {
    /** @param {import('playwright-core').Route} route */
    const hold = async (route) => {
      const response = await route.fetch()
      resolve(() => route.fulfill({ response }))
    }
    page.route(pattern, hold, { times: 1 })
  })

test('a late response does not bring a dead leader back', { skip: needsMock }, async (t) => {
  const { change } = await ownMock(t, '--members', '3')
  await open()
  await appears('since')
  const deliver = await withhold('**/quorum')
  await page.route('**/members', () => {}) // no later snapshot corrects the page
  await change('kill', 'db-2')
  await change('lead', 'db-3')
  await page.locator('#facts', { hasText: /^Leaderdb-3/ }).waitFor()
  await deliver()
  await row('db-2')
    .getByText(/dead for [2-9]/)
    .waitFor()
  assert.match((await page.locator('#facts').textContent()) ?? '', /^Leaderdb-3/)
  assert.deepEqual(await page.locator('.row[data-rank=leader] b').allTextContents(), ['db-3'])
})

test('a verdict from before a death is not shown', { skip: needsMock }, async (t) => {
  const { change } = await ownMock(t, '--members', '3')
  await open()
  await heading('All 3 members are healthy').waitFor()
  const deliver = await withhold('**/status?*')
  await page.route('**/status?*', () => {})
  await change('kill', 'db-3')
  await heading('Waiting for the node').waitFor()
  await deliver()
  await row('db-3')
    .getByText(/dead for [3-9]/)
    .waitFor()
  assert.equal(await heading('Waiting for the node').count(), 1)
})

test('work that cannot be read again is marked as old', { skip: needsMock }, async (t) => {
  await ownMock(t, '--members', '3')
  await open()
  await click('Work')
  await page.getByRole('row', { name: /^mailer db-1/ }).waitFor()
  await page.route('**/work?*', () => {})
  await heading('Jobs (out of date)').waitFor()
})

test('a ping reaches a member named .., and tells a refusal from silence', { skip: needsMock }, async (t) => {
  const { change } = await ownMock(t, '--members', '7', '--story', 'long')
  await open()
  await row('..').click()
  await click('Ping')
  await appears(/Answered in \d/)
  await change('token', 'sesame')
  await click('Ping')
  await page
    .locator('#details')
    .getByText(/^This node asks for its token.*Enter token/)
    .waitFor()
})

test('long names are whole and tags are shown, at each width', { skip: needsMock }, async (t) => {
  await ownMock(t, '--members', '7', '--story', 'long')
  await open()
  const long = page.locator('.row[data-name^=billing0]')
  for (const width of [1920, 1280, 1200, 390, 320]) {
    await page.setViewportSize({ width, height: 800 })
    assert.ok(await long.locator('b').evaluate((name) => name.scrollWidth <= name.clientWidth), `${width}`)
    await long.getByTitle('team=payments-and-billing').waitFor()
    await assertFits()
  }
  await long.click()
  await click('Send a message')
  await assertFits()
  await click('Cancel')
  await click('Close')
  await click('Work')
  await appears('feed-4')
  await assertFits()
})

test('a burst of deaths among 300 members does not cause a burst of surveys', {
  skip: needsMock,
}, async (t) => {
  const { change } = await ownMock(t, '--members', '300', '--story', 'fallback')
  /** @type {number[]} */
  const surveys = []
  page.on('request', (request) => request.url().includes('/work?') && surveys.push(Date.now()))
  await open()
  for (let number = 1; number <= 50; number++) await change('kill', `api-${number}`)
  await heading('50 members are dead').waitFor()
  await row('api-1')
    .getByText(/dead for [2-9]/)
    .waitFor()
  assert.equal(await page.locator('.row[data-status=dead]').count(), 50)
  assert.ok(surveys.length <= 1 + (Date.now() - (surveys[0] ?? 0)) / 9000, `${surveys}`)
})

test('the dialogs work by keyboard, and return the focus', { skip: needsMock }, async (t) => {
  await ownMock(t, '--members', '3')
  await open()
  await page.getByRole('button', { name: 'Work' }).press('Enter')
  await appears('feed-4')
  for (const key of ['Escape', 'Tab', 'Enter', 'Tab', 'Enter', 'h', 'Tab', 'Tab', 'Enter'])
    await page.keyboard.press(key)
  await appears('Confirmed by 2 members')
  await page.keyboard.press('Escape')
  await page.locator('.bar button:focus, .row:focus').waitFor()
})

test('an action without a response may have taken effect', { skip: needsMock }, async () => {
  await open()
  await page.route('**/broadcast?*', (route) => route.abort())
  await writeBroadcast()
  await click(/Send to/)
  await appears('unknown whether the action took effect')
})

test('a death during a lost connection has its own time, and the gap a line', {
  skip: needsMock,
}, async (t) => {
  const { change } = await ownMock(t, '--members', '3')
  await open()
  await page.route('**/members/db-3', async (route) => {
    const json = await (await route.fetch()).json()
    await route.fulfill({ json: { ...json, why: { ...json.why, since_millis: 300_000 } } })
  })
  const cut = /\/(members|events)/
  await page.route(cut, (route) => route.abort())
  await change('drop', '')
  await heading('No connection').waitFor()
  await change('kill', 'db-3')
  await page.clock.setSystemTime(Date.now() + 600_000)
  await page.unroute(cut)
  await row('db-3').getByText('dead for 5 min').waitFor()
  await page.locator('#timeline li', { hasText: 'The page had no connection from' }).waitFor()
  assert.equal((await events())[0], 'db-3 is dead')
  await page.unrouteAll({ behavior: 'ignoreErrors' })
})

test('names that differ in the middle differ everywhere', { skip: needsMock }, async (t) => {
  const { change } = await ownMock(t, '--members', '7', '--story', 'long')
  const name = 'payments-api-production-eu-b-deployment-5d8f7c9b64-x2k9p-x0000'
  await page.setViewportSize({ width: 320, height: 640 })
  await open()
  await change('lead', name)
  await page.locator('#facts', { hasText: name }).waitFor()
  await change('kill', name)
  await heading(`${name} is dead`).waitFor()
  await page.locator('#timeline li', { hasText: `${name} is dead` }).waitFor({ state: 'attached' })
  await assertFits()
  await row(name).tap()
  await page.locator('#details h2', { hasText: name }).waitFor()
  await page.getByRole('button', { name: 'Forget' }).tap()
  await page.locator('dialog', { hasText: name }).waitFor()
  await assertFits()
})

test('on a phone, the details show a lost connection and nothing behind them', {
  skip: needsMock,
}, async (t) => {
  const mock = await ownMock(t, '--members', '7', '--story', 'long')
  await page.setViewportSize({ width: 320, height: 640 })
  await open()
  await page.locator('.row[data-name^=billing0]').tap()
  await page.locator('#details dd').last().tap() // below the first screen
  mock.stop()
  await heading('No connection').waitFor()
  assert.ok(await isInView(heading('No connection')))
  assert.ok(await row('db-1').isHidden())
})

test('the page beside the details works after the window has widened', { skip: needsMock }, async () => {
  await page.setViewportSize({ width: 320, height: 640 })
  await open()
  await row('db-2').tap()
  await page.setViewportSize({ width: 1100, height: 640 })
  await row('db-1').tap()
  await heading('db-1').waitFor()
})

test('a dialog does not act on another node at the same address', { skip: needsMock }, async (t) => {
  const { change } = await ownMock(t, '--members', '3')
  await open()
  await page.route('**/members', (route) => route.abort()) // the page has not noticed yet
  await click('Actions')
  await click('Edit tags')
  await field('Tags').fill('role=drain')
  await change('rename', 'other')
  await click('Save')
  await appears('now belongs to db-1 of the cluster other. Nothing has changed.')
  assert.equal((await read('tags')).role, 'db')
  await page.unrouteAll()
  await page.locator('#dialog').waitFor({ state: 'hidden' })
  await heading('other').waitFor()
})

test('the focused row stays in view', { skip: needsMock }, async (t) => {
  await ownMock(t, '--members', '40')
  await open()
  await row('db-1').press('End')
  for (let step = 0; step < 39; step++) {
    await page.keyboard.press('ArrowUp')
    assert.ok(await isInView(page.locator('.row:focus')), `step ${step}`)
  }
})

test('a link whose token was cut says so, and offers no other action', { skip: slowIfReal }, async () => {
  await page.goto(`${endpoint.url}#token=${endpoint.token.slice(0, -2)}…`)
  await page.locator('dialog', { hasText: 'The token is wrong' }).waitFor()
  await click('Cancel')
  await click('Actions')
  assert.deepEqual(await page.locator('#menu button:enabled').allTextContents(), ['Enter token'])
})

test('the keys come last in Work, and a search finds those that are not listed', {
  skip: needsMock,
}, async () => {
  await open()
  await click('Work')
  await appears('100 more are not shown. "seafoam work feeds --limit 300" lists all.')
  assert.match((await page.locator('#work h3').last().textContent()) ?? '', /^Keys/)
  await page.getByLabel('Search keys').fill('feed-298')
  await page.getByRole('row', { name: /^feed-298 db-1/ }).waitFor()
  assert.equal(await page.locator('#work td:first-child:visible').count(), 1)
})

test('Work marks a dead holder, and keeps member and host apart', { skip: needsMock }, async (t) => {
  const { change } = await ownMock(t, '--members', '3')
  await open()
  await click('Work')
  await page.locator('[data-title=Member]', { hasText: /^db-2$/ }).waitFor()
  await page.locator('[data-title=Host]', { hasText: /^vm$/ }).waitFor()
  await change('kill', 'db-3')
  await page.getByRole('row', { name: /^migration db-3 \(dead\)/ }).waitFor()
  await appears('has crashed can stay in the queue')
})

test('the reason of a death is requested again after a failure', { skip: needsMock }, async (t) => {
  const { change } = await ownMock(t, '--members', '3')
  await open()
  await page.route('**/members/db-3', (route) => route.abort())
  await change('kill', 'db-3')
  await row('db-3').filter({ hasText: 'dead' }).click()
  await appears('has not received the reason yet')
  await page.unrouteAll()
  await appears('The process has ended.')
})
