// Adds a stage to the live page, on which a simulated cluster can be broken. The rest of the page shows
// what one of its nodes knows, as it does for a real node.

import { connection, details, health, model, open, schedule } from './app.js'
import { Controls } from './controls.js'
import { byId, h, setText } from './dom.js'
import { NodeControls } from './node.js'
import { texts } from './source.js'
import { Stage } from './stage.js'
import { writeStory } from './story.js'
import { time } from './words.js'

const FRAME_MILLIS = 100
const HIDDEN_MILLIS = 1000
const ANSWER_MILLIS = 4000
const DOWN = 'The simulation is overloaded, or has exited. Check that "seafoam play" still runs.'
/** The clock of the simulated hosts at the start of each run. */
const START = 1_700_000_000_000

/** @type {Frame | undefined} */
let frame
/** The last request. Each waits for the one before, so frames arrive in their order. */
let queue = Promise.resolve()
/** Number of wishes without a response. Earlier frames would set the controls back. */
let wishes = 0
/** The node whose view is shown. */
let viewpoint = decodeURIComponent(/^\/from\/([^/]+)/.exec(location.pathname)?.[1] ?? '')

const message = h('p', { id: 'refusal', role: 'alert' })
const views = h('select', { id: 'views', 'aria-label': 'Node whose view is shown' })
const story = h('ol', { id: 'story' })
/** The buttons in the details, and the member whose details were open at the last frame. */
const inDetails = { root: h('div', { class: 'actions simulated' }), name: '' }
const stage = new Stage(choose)
const controls = new Controls(play)
const chosen = new NodeControls(play, choose, turn, open)

texts.down = DOWN
time.now = () => frame?.wall ?? START
time.text = (at) => {
  const millis = Math.max(0, at - START)
  const seconds = (Math.floor(millis / 10) / 100) % 60
  return `${Math.floor(millis / 60_000)}:${seconds.toFixed(2).padStart(5, '0')}`
}

/** Sends a wish, if there is one, and shows the next frame. @param {Wish} [wish] */
async function ask(wish) {
  const options = wish && { method: 'POST', body: JSON.stringify(wish) }
  const body = await fetch('/play', {
    cache: 'no-store',
    signal: AbortSignal.timeout(ANSWER_MILLIS),
    ...options,
  })
    .then((answer) => answer.json())
    .catch(() => null)
  if (wish) wishes--
  byId('stage').toggleAttribute('data-down', !body)
  if (!body) return setText(message, DOWN)
  if (message.textContent === DOWN) connection.retry()
  // A refusal stays until the next wish.
  if (wish || message.textContent === DOWN) setText(message, body.error?.message ?? '')
  if (!body.error && !wishes) show(body)
}

/** @type {(wish?: Wish) => Promise<void>} */
function play(wish) {
  if (wish) wishes++
  queue = queue.then(() => ask(wish)).catch(reportError)
  return queue
}

/** @param {string} name */
function choose(name) {
  chosen.name = name
  if (frame) show(frame)
}

/** @param {Frame} next */
function show(next) {
  // Also the first frame, because the page has had no clock before it.
  const isNew = frame?.run !== next.run
  frame = next
  const names = next.nodes.map(({ name }) => name)
  if (views.length !== names.length)
    views.replaceChildren(...names.map((name) => h('option', { value: name }, name)))
  for (const [index, option] of [...views.options].entries()) {
    option.disabled = next.nodes[index]?.state !== 'running'
  }
  const running = next.nodes.filter(({ state }) => state === 'running')
  // A process that has ended or is paused shows nothing, so the page turns to the next one.
  const own = running.find(({ name }) => name === viewpoint) ?? running[0]
  if (!own) viewpoint = ''
  else if (isNew || own.name !== viewpoint) turn(own.name)
  views.value = viewpoint
  if (details.name && details.name !== inDetails.name) chosen.name = details.name
  inDetails.name = details.name
  chosen.writeButtons(inDetails.root, next, details.name, viewpoint)
  stage.draw(next, viewpoint, chosen.name)
  controls.write(next)
  chosen.write(next, viewpoint)
  writeStory(story, next)
}

/** Requests are relative to the address of the page, so it must always name the viewpoint. */
function writeAddress() {
  if (viewpoint) history.replaceState(null, '', `/from/${encodeURIComponent(viewpoint)}/${location.search}`)
}

/** Shows what another node knows. @param {string} name */
function turn(name) {
  viewpoint = name
  writeAddress()
  model.reset()
  health.renew(0)
  connection.restart()
  schedule()
}

async function watch() {
  await play()
  setTimeout(watch, document.hidden ? HIDDEN_MILLIS : FRAME_MILLIS)
}

addEventListener('popstate', writeAddress)
details.root.querySelector('.actions')?.after(inDetails.root)
views.addEventListener('change', () => turn(views.value))
byId('viewpoint').before(h('label', { id: 'view' }, 'seen by ', views))
byId('summary').before(
  h(
    'section',
    { id: 'stage', 'aria-label': 'Simulated cluster' },
    controls.time,
    message,
    stage.element,
    chosen.element,
    controls.network,
    story,
    controls.dialog,
  ),
)
watch()
