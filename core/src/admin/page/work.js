// Who works on which keys, jobs, tasks and locks. The node asks others for this, so it is read only while it is shown.

import { READ_MILLIS_FOR_MEMBER } from './connection.js'
import { button, fill, h } from './dom.js'
import { Reading } from './reading.js'
import { lockTable, mapTable, problem, taskTable, workTables } from './tables.js'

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

  /** @param {HTMLDialogElement} dialog @param {Source} source @param {Model} model @param {() => void} changed */
  constructor(dialog, source, model, changed) {
    this.dialog = dialog
    this.model = model
    // A survey asks every member.
    this.survey = new Reading(source.work, changed, () => model.members.size * READ_MILLIS_FOR_MEMBER)
    this.parts = [
      part('Jobs and keys', this.survey, workTables),
      part('Scheduled tasks', new Reading(source.tasks, changed), taskTable),
      part('Locks', new Reading(source.locks, changed), lockTable),
      part('Shared maps', new Reading(source.maps, changed), (maps) => mapTable(maps, model.local)),
    ]
    this.#content.append(...this.parts.map(({ element }) => element))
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
