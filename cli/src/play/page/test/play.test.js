// The page of a simulated cluster in a browser, served by `seafoam play`.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import test, { afterEach, beforeEach } from 'node:test'
import {
  appears,
  assertFits,
  dragToMiddle,
  events,
  isInView,
  page,
  row,
  skip,
  slow,
} from '../../../../../core/src/admin/page/test/browser.js'
import { PROGRAM, until } from '../../../../../core/src/admin/page/test/nodes.js'

/** @type {import('node:child_process').ChildProcess} */
let program
let url = ''

/** @param {string[]} options */
async function start(...options) {
  const child = spawn(PROGRAM, ['play', '--no-open', '--nodes', '7', '--speed', '5', ...options], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  program = child
  for await (const line of createInterface(child.stdout)) return line
  throw new Error('seafoam play has ended')
}

beforeEach(async () => {
  if (skip) return
  url = await start()
  await page.goto(url)
  await headline('All 7 members are healthy')
  await node('leads').waitFor()
})
afterEach(() => program?.kill())

/** @param {string | RegExp} name */
const headline = (name) => page.getByRole('heading', { name }).waitFor()
/** Returns the node on the stage whose description has this text. @param {string} text */
const node = (text) => page.locator(`#stage [role=button][aria-label*="${text}"]`)
/** @param {string} name */
const press = (name) => page.locator('#stage').getByRole('button', { name, exact: true }).click()
const story = () => page.locator('#story')
const chosen = () => page.getByLabel('Node', { exact: true }).inputValue()
const viewpoint = () => page.getByLabel('Node whose view is shown')

/** @type {() => Promise<Frame>} */
const frame = async () => (await fetch(`${url}play`)).json()

/** @param {Wish} wish */
const send = (wish) => fetch(`${url}play`, { method: 'POST', body: JSON.stringify(wish) })

/** Returns the first time in a text, in seconds. @param {string} text */
function seconds(text) {
  const [, minutes, rest] = /(\d+):([\d.]+)/.exec(text) ?? []
  return Number(minutes) * 60 + Number(rest)
}

/** @param {number} nodes */
async function newRun(nodes) {
  await press('New run')
  await page.getByRole('spinbutton', { name: 'Nodes' }).fill(`${nodes}`)
  await assertFits()
  await press('Start')
  await headline(`All ${nodes} members are healthy`)
}

test('a killed node turns dead, the story says how fast, and a click says why', { skip }, async () => {
  await node('n5:').click()
  await press('Kill')
  await headline('n5 is dead')
  await story()
    .getByText(/dead after \d.*known to all after \d/)
    .waitFor()
  await press('Ask n0 about it')
  await page.getByText('The process has ended.').waitFor()
  await press('Start')
  await headline('All 7 members are healthy')
})

test('the page shows what another node knows, even if its own is killed', { skip: slow }, async () => {
  await viewpoint().selectOption('n4')
  await page.locator('.row[data-name=n4]', { hasText: 'this node' }).waitFor()
  assert.match(page.url(), /from\/n4/)
  await page.reload()
  await page.locator('.row[data-name=n4]', { hasText: 'this node' }).waitFor()
  await node('n4:').click()
  await press('Kill')
  await page.locator('.row[data-name=n0]', { hasText: 'this node' }).waitFor()
  await headline('n4 is dead')
  assert.equal(await viewpoint().inputValue(), 'n0')
})

test('a split takes the lead from the smaller side, until the network heals', { skip }, async () => {
  const { leader, nodes } = await frame()
  const name = nodes[leader ?? 0]?.name ?? ''
  await press('Split the network')
  await story()
    .getByText(/after \d.* without a leader/)
    .waitFor()
  await viewpoint().selectOption(name)
  await headline('The quorum is lost')
  await send({ do: 'skip', millis: 20_000 })
  await press('Heal the network')
  await headline('All 7 members are healthy')
  const elected = await story().locator('li', { hasText: 'is elected' }).first().locator('time').innerText()
  const since = await page.locator('#tenure', { hasText: 'since' }).innerText()
  assert.ok(Math.abs(seconds(since) - seconds(elected)) < 2, `${since}, but elected at ${elected}`)
})

test('everything works by keyboard', { skip: slow }, async () => {
  await node('n0:').focus()
  await page.keyboard.press('ArrowLeft')
  await page.keyboard.press('Tab')
  await page.keyboard.press('Tab')
  assert.equal(await page.evaluate(() => document.activeElement?.textContent), 'Kill')
  await page.keyboard.press('Enter')
  await headline('n6 is dead')
  assert.equal(await page.evaluate(() => document.activeElement?.textContent), 'Start')
})

test('a replay repeats everything at the same times', { skip: slow }, async () => {
  await node('n5:').click()
  await press('Pause')
  await node('n5: paused').waitFor()
  await press('Resume')
  await story().getByText('n5 resumes').waitFor()
  const times = (/** @type {Frame} */ { deeds }) => deeds.map((deed) => [deed.at, deed.do, deed.suspected])
  const first = await frame()
  const before = times(first)
  await press('Replay')
  let now = await frame()
  while (now.run === first.run || now.deeds.length < before.length) now = await frame()
  assert.deepEqual(times(now), before)
})

test('300 nodes fit a phone, and the time can stand still', { skip: slow }, async () => {
  await page.setViewportSize({ width: 320, height: 640 })
  await newRun(300)
  assert.equal(await page.locator('.row').count(), 300)
  await send({ do: 'kill', node: 'n299' })
  await headline('n299 is dead')
  await send({ do: 'broadcast', node: 'n7' })
  await appears('received by 298 of 299 other nodes')
  await assertFits()
  await press('Stop the clock')
  await page.getByRole('button', { name: 'Start the clock' }).waitFor()
  const { now } = await frame()
  await page.getByRole('button', { name: '+0.1 s' }).dblclick()
  await until(async () => assert.equal((await frame()).now, now + 200))
})

test('the sliders keep their values, and a replay begins with the first ones', { skip }, async () => {
  const loss = page.getByRole('slider', { name: 'Packet loss' })
  await loss.fill('30')
  await page.getByRole('slider', { name: 'Latency' }).fill('195')
  await story().getByText('Packets take 195 ms').waitFor()
  assert.deepEqual(await page.locator('#network output').allTextContents(), ['30 %', '195 ms'])
  await loss.press('Home')
  await story()
    .getByText(/^0 % of packets/)
    .waitFor()
  await press('Stop the clock')
  await press('Replay')
  await appears('Replaying until')
  assert.deepEqual(await page.locator('#network output').allTextContents(), ['0 %', '1 ms'])
  await press('20×')
  await story().getByText('Packets take 195 ms').waitFor()
  await page.getByText('Replaying until').waitFor({ state: 'detached' })
})

test('a broadcast spreads from node to node', { skip }, async () => {
  await press('Stop the clock')
  await node('n5:').click()
  await page.getByRole('button', { name: 'Broadcast' }).dblclick({ delay: 100 })
  await appears('received by 0 of 6 other nodes')
  assert.equal(await node('has the last broadcast').count(), 1)
  await press('Start the clock')
  await appears(/received by 6 of 6 other nodes within \d/)
  assert.equal(await node('has the last broadcast').count(), 7)
  await page.locator('#timeline li', { hasText: 'n5 sent a broadcast' }).waitFor()
  assert.deepEqual(await page.locator('#timeline q').allTextContents(), ['hello 1'])
})

test('at a high speed, the details and the story have the same times', { skip }, async () => {
  await press('20×')
  for (const action of /** @type {const} */ (['pause', 'resume', 'kill']))
    await send({ do: action, node: 'n5' })
  await row('n5').filter({ hasText: 'dead' }).click()
  const declared = await page.locator('.why li', { hasText: 'declared dead' }).innerText()
  const killed = await story()
    .locator('li', { hasText: /n5 is killed.*known to all/ })
    .innerText()
  const [delay, known] = [seconds(declared) - seconds(killed), Number(/all after ([\d.]+)/.exec(killed)?.[1])]
  assert.ok(delay >= 0 && delay <= known + 0.02, `${declared}; ${killed}`)
  assert.doesNotMatch(await story().locator('li', { hasText: 'n5 is paused' }).innerText(), /all agree/)
})

test('Tab reaches a node after a run with fewer nodes has begun', { skip: slow }, async () => {
  await node('n6:').click()
  await newRun(3)
  await page.getByRole('button', { name: '20×' }).press('Tab')
  await page.keyboard.press('Enter')
  assert.equal(await chosen(), 'n0')
})

test('the view of a paused node is not shown', { skip: slow }, async () => {
  await send({ do: 'pause', node: 'n0' })
  await row('n1').getByText('this node').waitFor()
  await headline('n0 is dead')
})

test('the page says when the command has ended, until it runs again', { skip: slow }, async () => {
  program.kill()
  await page.getByRole('alert').getByText('Check that "seafoam play" still runs').waitFor()
  await press('Split the network')
  await start('--port', new URL(url).port)
  await page.locator('#refusal').waitFor({ state: 'hidden' })
  await headline('All 7 members are healthy')
})

const PHONE = { width: 320, height: 640 }
const nextFrame = () => page.waitForResponse(`${url}play`)

test('the middle of a dead node takes a tap and a click, even if no node runs', { skip }, async () => {
  for (const { name } of (await frame()).nodes) await send({ do: 'kill', node: name })
  await page.reload()
  await node('n5: not running').tap()
  assert.equal(await chosen(), 'n5')
  await node('n3: not running').click()
  await press('Start')
  await node('n3: running').waitFor()
})

test('a finger drags the sliders', { skip }, async () => {
  await page.setViewportSize(PHONE)
  await dragToMiddle(page.getByRole('slider', { name: 'Latency' }), nextFrame)
  await dragToMiddle(page.getByRole('slider', { name: 'Packet loss' }), nextFrame)
  await until(async () => {
    const { loss, latency } = (await frame()).setup
    assert.ok(Math.abs(loss - 50) < 10 && Math.abs(latency - 500) < 100, `${loss} %, ${latency} ms`)
  })
})

test('Back closes the details, and keeps the view that the header names', { skip }, async () => {
  await row('n5').click()
  await viewpoint().selectOption('n3')
  await page.goBack()
  await page.locator('#details').waitFor({ state: 'hidden' })
  await page.waitForResponse(`${url}from/n3/members`)
  await row('n3').getByText('this node').waitFor()
  assert.equal(new URL(page.url()).pathname, '/from/n3/')
})

test('on a phone, the details have the actions, and the focus stays in sight', { skip }, async () => {
  await page.setViewportSize(PHONE)
  await node('n5:').tap()
  await press('Ask n0 about it')
  for (let step = 0; step < 2; step++) {
    await page.keyboard.press('Shift+Tab')
    assert.ok(await isInView(page.locator(':focus')), `step ${step}`)
  }
  await page.keyboard.press('Escape')
  assert.equal(await page.locator(':focus').textContent(), 'Ask n0 about it')
  await row('n4').tap()
  await page.locator('#details').getByRole('button', { name: 'Kill' }).tap()
  await page.locator('#details').getByRole('button', { name: 'Start', exact: true }).waitFor()
  await page.getByRole('button', { name: 'Close' }).tap()
  assert.equal(await chosen(), 'n4')
})

test('among nodes without labels, the leader is named, and keys and a list choose one', {
  skip,
}, async () => {
  await page.setViewportSize(PHONE)
  await newRun(80)
  await page.locator('#stage text', { hasText: /^n\d+ leads$/ }).waitFor()
  await node('n0:').focus()
  for (const [key, name] of Object.entries({ End: 'n79', PageUp: 'n69', Home: 'n0', ArrowRight: 'n1' })) {
    await page.keyboard.press(key)
    assert.equal(await chosen(), name)
  }
  await page.getByLabel('Node', { exact: true }).selectOption('n42')
  await press('Kill')
  await node('n42: not running').waitFor()
})

test('any speed is shown, and the clock continues with it after a reload', { skip }, async () => {
  await send({ do: 'speed', factor: 2 })
  await page.getByRole('button', { name: '2×', exact: true, pressed: true }).waitFor()
  await press('Stop the clock')
  await page.getByRole('button', { name: 'Start the clock' }).waitFor()
  await page.reload()
  await press('Start the clock')
  await until(async () => assert.equal((await frame()).speed, 2))
})

test('a slow simulation is not blamed on a node', { skip }, async () => {
  const json = await frame()
  await page.route('**/play', (route) => route.fulfill({ json }))
  await appears('This machine reaches less than 0.1×')
  program.kill()
  await page.locator('#verdict', { hasText: 'The simulation is overloaded, or has exited' }).waitFor()
})

test('after a reload, Events dates a restart and a death, and says that it is incomplete', {
  skip,
}, async () => {
  await send({ do: 'speed', factor: 0 })
  for (const action of /** @type {const} */ (['kill', 'start'])) {
    await send({ do: action, node: 'n5' })
    await send({ do: 'skip', millis: 10_000 })
  }
  await send({ do: 'kill', node: 'n0' })
  await send({ do: 'skip', millis: 10_000 })
  await page.goto(`${url}from/n1`)
  await appears('It knows only some earlier events')
  const line = await page.locator('#timeline li', { hasText: 'n0 is dead' }).innerText()
  await row('n0').click()
  assert.equal(
    seconds(line),
    seconds(await page.locator('.why li', { hasText: 'declared dead' }).innerText()),
  )
  assert.ok((await events()).includes('n5 started'), `${await events()}`)
})
