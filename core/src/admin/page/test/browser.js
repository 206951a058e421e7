// Chromium for the tests: one browser for each file, and a new page for each test.

import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { after, afterEach, before, beforeEach } from 'node:test'
import { fileURLToPath } from 'node:url'
import { chromium as executablePath, QUIET } from './endpoint.js'

// The tools of JavaScript are installed in one place, for all of the project.
const require = createRequire(new URL('../../../../../node/package.json', import.meta.url))
const { chromium } = /** @type {typeof import('playwright-core')} */ (require('playwright-core'))

const WAIT_MILLIS = 60_000
const { env } = process

export const skip = executablePath ? false : 'Chromium is not installed'
export const slow = skip || (env.SLOW_TESTS !== '1' && 'slow; runs with SLOW_TESTS=1')

/** @type {import('playwright-core').Browser} */
let browser
/** @type {import('playwright-core').Page} */
export let page
/** Everything that the page must not do. A test fails if there is any. @type {string[]} */
let faults = []

/** Serves a file of the page from this checkout, in place of the one in the program. @param {import('playwright-core').Route} route */
function fromDisk(route) {
  const name = new URL(route.request().url()).pathname.split('/').at(-1)
  const places = ['../', '../../../../../cli/src/play/page/'].map((it) => new URL(it + name, import.meta.url))
  return route.fulfill({ path: fileURLToPath(places.find(existsSync) ?? '') })
}

before(async () => {
  if (!skip) browser = await chromium.launch({ executablePath, args: QUIET })
})
after(() => browser?.close())
beforeEach(async () => {
  if (skip) return
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, hasTouch: true })
  if (env.SEAFOAM_PAGE_FILES === 'disk') await context.route('**/page/*', fromDisk)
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
    const isOwn = new URL(request.url()).origin === new URL(page.url()).origin
    if (!isOwn && !request.isNavigationRequest()) faults.push(`asked for ${request.url()}`)
  })
})
afterEach(async () => {
  await page?.context().close()
  assert.deepEqual(faults, [])
})

export const click = (/** @type {string | RegExp} */ name) => page.getByRole('button', { name }).click()
export const appears = (/** @type {string | RegExp} */ text) => page.getByText(text).first().waitFor()
export const heading = (/** @type {string | RegExp} */ name) => page.getByRole('heading', { name })
export const field = (/** @type {string} */ name) => page.getByRole('textbox', { name })
export const row = (/** @type {string} */ name) => page.locator(`.row[data-name="${name}"]`)

/** Opens the page of a node as `seafoam page` does. @type {(endpoint: { url: string, token?: string }) => Promise<void>} */
export async function visit({ url, token }) {
  await page.goto(token ? `${url}#token=${token}` : url)
  await page.locator('body[data-state=live]').waitFor()
}

/** Opens the dialog of a broadcast, and types its text. */
export async function writeBroadcast() {
  await click('Actions')
  await click('Broadcast')
  await field('Text').fill('hello')
}

/**
 * Drags a finger from the left end of an element to its middle, slowly enough for the page to redraw meanwhile.
 * @type {(element: import('playwright-core').Locator, redraw: () => Promise<unknown>) => Promise<void>}
 */
export async function dragToMiddle(element, redraw) {
  await element.scrollIntoViewIfNeeded()
  const box = await element.boundingBox()
  assert.ok(box)
  const session = await page.context().newCDPSession(page)
  for (let step = 0; step <= 8; step++) {
    const touchPoints = [{ x: box.x + 8 + (step / 8) * (box.width / 2 - 8), y: box.y + box.height / 2 }]
    await session.send('Input.dispatchTouchEvent', { type: step ? 'touchMove' : 'touchStart', touchPoints })
    await redraw()
  }
  await redraw()
  await session.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] })
}

/** Returns whether a user sees the middle of an element. @param {import('playwright-core').Locator} element */
export const isInView = (element) =>
  element.evaluate((it) => {
    const { x, y, width, height } = it.getBoundingClientRect()
    return it.contains(document.elementFromPoint(x + width / 2, y + height / 2))
  })

/** Returns the lines of Events, newest first, except those about the page itself. */
export const events = () =>
  page.locator('#timeline li:not(:has(small:text-is("page"))) > span').allTextContents()

/** Asserts that nothing is wider than the window, and that no short word is broken across lines. */
export async function assertFits() {
  const misfits = await page.evaluate(() => {
    const found = []
    for (const element of document.querySelectorAll('html, dialog[open], #work, #stage, #details, main')) {
      if (element.scrollWidth > element.clientWidth) found.push(element.id || element.tagName)
    }
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
    for (let text = texts.nextNode(); text; text = texts.nextNode()) {
      for (const word of text.textContent?.matchAll(/(?<!\S)\w{2,12}(?!\S)/g) ?? []) {
        const range = new Range()
        range.setStart(text, word.index)
        range.setEnd(text, word.index + word[0].length)
        if (new Set([...range.getClientRects()].map(({ top }) => top)).size > 1) found.push(word[0])
      }
    }
    return found
  })
  assert.deepEqual(misfits, [])
}
