// Who works on which keys, jobs, tasks and locks. The node asks others for this, so it is read only while it is shown.

import { READ_MILLIS_FOR_MEMBER } from './connection.js'
import { button, fill, h } from './dom.js'
import { Reading } from './reading.js'
import { jobTable, keyTables, lockTable, MOST_KEYS, mapTable, problem, taskTable } from './tables.js'

/** Maximum number of keys of a group that a search covers. */
const SEARCHED_KEYS = 10_000

/**
 * Returns one part of the view. It shows an old value only with a warning.
 * @template T
 * @param {string} title @param {Reading<T>} reading @param {(value: T) => HTMLElement[]} render
 */
function part(title, reading, render) {
  const element = h('section')
  function draw() {
    const { value, isCurrent } = reading
    let [state, body] = [' (asking)', /** @type {HTMLElement[]} */ ([])]
    if (value instanceof Error) [state, body] = [' (unknown)', [problem(value.message)]]
    else if (value) [state, body] = [isCurrent ? '' : ' (out of date)', render(value)]
    const all = [h('h3', {}, title + state), ...body]
    element.toggleAttribute('data-old', !isCurrent && !(value instanceof Error))
    // An unchanged text keeps its selection.
    const texts = all.map(({ textContent }) => textContent)
    fill(element, texts, () => all)
  }
  return { reading, element, draw }
}

export class Work {
  #content = h('div', { id: 'work', tabindex: 0 })
  #search = h('input', { type: 'search', placeholder: 'Search keys', 'aria-label': 'Search keys' })

  /** @param {HTMLDialogElement} dialog @param {Source} source @param {Model} model @param {() => void} changed */
  constructor(dialog, source, model, changed) {
    this.dialog = dialog
    this.model = model
    const survey = () => source.work(this.#isOpen && this.#search.value ? SEARCHED_KEYS : MOST_KEYS)
    // A survey asks every member.
    this.survey = new Reading(survey, changed, () => model.members.size * READ_MILLIS_FOR_MEMBER)
    this.parts = [
      part('Jobs', this.survey, (report) => jobTable(report, model)),
      part('Scheduled tasks', new Reading(source.tasks, changed), taskTable),
      part('Locks', new Reading(source.locks, changed), (locks) => lockTable(locks, model)),
      part('Shared maps', new Reading(source.maps, changed), (maps) => mapTable(maps, model.local)),
      part('Keys', this.survey, (report) => keyTables(report, this.#search.value)),
    ]
    this.#content.append(...this.parts.map(({ element }) => element))
    this.#search.addEventListener('input', () => {
      this.survey.renew()
      this.draw()
    })
  }

  get #isOpen() {
    return this.dialog.open && this.#content.isConnected
  }

  /** The readings that are shown. Without voters, the top of the page names the jobs. */
  get #shown() {
    if (document.hidden) return []
    if (this.#isOpen) return this.parts.map(({ reading }) => reading)
    return this.model.quorum?.state === 'fallback' ? [this.survey] : []
  }

  /** The jobs that are known to run, with their members. */
  get jobs() {
    const { value, isCurrent } = this.survey
    if (!isCurrent || !value || value instanceof Error) return []
    return value.jobs.flatMap((job) => job.holders.map(({ name }) => `${job.name} on ${name}`))
  }

  open() {
    const footer = h(
      'footer',
      {},
      button('Close', () => this.dialog.close()),
      this.#search,
    )
    this.dialog.replaceChildren(h('h2', { id: 'dialog-title' }, 'Work'), this.#content, footer)
    this.dialog.showModal()
    this.poll()
    this.draw()
  }

  outdate() {
    for (const reading of this.#shown) reading.outdate()
  }

  poll() {
    for (const { reading } of this.parts) {
      if (this.#shown.includes(reading)) reading.poll()
      else reading.drop()
    }
  }

  draw() {
    if (this.#isOpen) for (const { draw } of this.parts) draw()
  }
}
