// The time, the network, and new runs.

import { button, fill, h, setText } from './dom.js'
import { time } from './words.js'

const SPEEDS = [0.1, 1, 5, 20]
const STEP_MILLIS = 100
/** Time over which the real speed is measured. */
const SAMPLE_MILLIS = 2000

/** @type {{ name: Exclude<keyof Setup, 'loss' | 'latency'>, label: string, least: number, most: number }[]} */
const FIELDS = [
  { name: 'nodes', label: 'Nodes', least: 1, most: 300 },
  { name: 'voters', label: 'Voters', least: 0, most: 15 },
  { name: 'seed', label: 'Seed', least: 0, most: 2 ** 32 - 1 },
]

/** Returns the nodes of a split that leaves the leader without a majority of the voters. @type {(frame: Frame) => string[]} */
export function minority({ nodes, leader, setup }) {
  const { voters } = setup
  const chief = leader ?? 0
  const size = Math.max(1, Math.floor((nodes.length - 1) / 2))
  const rest = nodes.map((_, index) => index).filter((index) => index !== chief)
  // Of the voters, as many as are no majority; then others.
  const few = Math.max(0, Math.ceil(voters / 2) - 1 - Number(chief < voters))
  const own = rest.filter((index) => index < voters).slice(0, few)
  const others = rest.filter((index) => index >= voters)
  return [chief, ...own, ...others].slice(0, size).map((index) => nodes[index]?.name ?? '')
}

export class Controls {
  /** @type {Frame | undefined} */
  #frame
  #clock = h('output', { 'aria-live': 'off', 'aria-label': 'Time since the start' })
  #run = button('', () =>
    this.play({ do: 'speed', factor: this.#frame?.speed ? 0 : (this.#frame?.last_speed ?? 1) }),
  )
  #speeds = h('div', { class: 'speeds' })
  #step = button(`+${STEP_MILLIS / 1000} s`, () => this.play({ do: 'skip', millis: STEP_MILLIS }))
  #split = button('', () => this.#cut())
  #replay = h('p', { role: 'status' })
  #pace = h('p')
  /** The frame from which the real speed is measured, and when it arrived. @type {{ frame: Frame, at: number } | undefined} */
  #sample
  #loss = this.#slider('Packet loss', 100, '%', (percent) => ({ do: 'loss', percent }))
  #latency = this.#slider('Latency', 1000, 'ms', (millis) => ({ do: 'latency', millis }))

  /** @param {Play} play */
  constructor(play) {
    this.play = play
    this.dialog = h('dialog', { 'aria-labelledby': 'run-title' })
    this.time = h(
      'div',
      { id: 'time', role: 'group', 'aria-label': 'Time' },
      this.#run,
      this.#speeds,
      this.#step,
      this.#clock,
      this.#replay,
      this.#pace,
    )
    this.#step.toggleAttribute('data-repeats')
    this.network = h(
      'div',
      { id: 'network', role: 'group', 'aria-label': 'Network' },
      this.#loss.element,
      this.#latency.element,
      h(
        'div',
        { class: 'actions' },
        this.#split,
        button('Replay', () => this.play({ do: 'replay' })),
        button('New run', () => this.#begin()),
      ),
    )
  }

  /** @type {(label: string, most: number, unit: string, wish: (value: number) => Wish) => { element: HTMLElement, write: (value: number) => void }} */
  #slider(label, most, unit, wish) {
    const text = h('output')
    const input = h('input', { type: 'range', max: most, 'aria-label': label })
    const show = () => setText(text, `${input.value} ${unit}`)
    input.addEventListener('input', show)
    /** The value of the last frame. Only another one moves the thumb, so that frames do not disturb a drag. */
    let written = Number.NaN
    input.addEventListener('change', () => {
      written = Number.NaN
      this.play(wish(Number(input.value)))
    })
    /** @param {number} value */
    const write = (value) => {
      if (value === written) return
      written = value
      input.value = `${value}`
      show()
    }
    return { element: h('label', {}, label, input, text), write }
  }

  /** @param {Frame} frame */
  write(frame) {
    this.#frame = frame
    setText(this.#run, frame.speed ? '❚❚' : '▶')
    this.#run.ariaLabel = frame.speed ? 'Stop the clock' : 'Start the clock'
    const speeds = [...new Set([...SPEEDS, frame.last_speed])].sort((a, b) => a - b)
    fill(this.#speeds, speeds, () =>
      speeds.map((factor) => button(`${factor}×`, () => this.play({ do: 'speed', factor }))),
    )
    for (const [index, element] of [...this.#speeds.children].entries())
      element.ariaPressed = `${speeds[index] === frame.last_speed}`
    this.#step.hidden = frame.speed > 0
    setText(this.#clock, time.text(frame.wall))
    setText(this.#split, frame.nodes.some(({ island }) => island) ? 'Heal the network' : 'Split the network')
    this.#split.disabled = frame.nodes.length < 2
    this.#loss.write(frame.setup.loss)
    this.#latency.write(frame.setup.latency)
    const end = frame.replay_end === null ? '' : time.text(frame.wall - frame.now + frame.replay_end)
    setText(this.#replay, end && `Replaying until ${end}. An action of yours ends the replay.`)
    this.#measure(frame)
  }

  /** Shows the real speed if the machine cannot keep the chosen one. @param {Frame} frame */
  #measure(frame) {
    const at = performance.now()
    const sample = this.#sample
    if (sample?.frame.speed === frame.speed && sample.frame.run === frame.run) {
      if (at - sample.at < SAMPLE_MILLIS) return
      const speed = (frame.now - sample.frame.now) / (at - sample.at)
      const reached = speed < 0.1 ? 'less than 0.1' : `only ${speed.toFixed(1)}`
      setText(this.#pace, speed < 0.75 * frame.speed ? `This machine reaches ${reached}×.` : '')
    } else setText(this.#pace, '')
    this.#sample = { frame, at }
  }

  #cut() {
    if (!this.#frame) return
    const isSplit = this.#frame.nodes.some(({ island }) => island)
    this.play(isSplit ? { do: 'heal' } : { do: 'split', nodes: minority(this.#frame) })
  }

  /** Asks for the properties of a new run. */
  #begin() {
    if (!this.#frame) return
    const { setup } = this.#frame
    const fields = FIELDS.map(({ name, label, least, most }) => {
      const input = h('input', { type: 'number', min: least, max: most, value: setup[name], required: true })
      return { name, input, element: h('label', {}, label, input) }
    })
    /** @param {Event} event */
    const start = (event) => {
      event.preventDefault()
      const values = Object.fromEntries(fields.map(({ name, input }) => [name, Number(input.value)]))
      this.dialog.close()
      this.play({ do: 'new', setup: { ...setup, ...values } })
    }
    this.dialog.replaceChildren(
      h(
        'form',
        { submit: start },
        h('h2', { id: 'run-title' }, 'New run'),
        h('p', {}, 'The same seed and the same actions give the same run.'),
        ...fields.map(({ element }) => element),
        h(
          'footer',
          {},
          button('Cancel', () => this.dialog.close()),
          h('button', { class: 'primary' }, 'Start'),
        ),
      ),
    )
    this.dialog.showModal()
  }
}
