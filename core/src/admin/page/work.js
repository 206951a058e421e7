// Who works on which keys and jobs. The node asks other members for this, so it loads on demand.

import { button, h, whileBusy } from './dom.js'
import { lockTable, mapTable, taskTable } from './tasks.js'
import { count, duration, list } from './words.js'

/** Opens the view and loads it. @type {(dialog: HTMLDialogElement, source: Source) => void} */
export function showWork(dialog, source) {
  const content = h('div', { id: 'work', tabindex: 0 }, 'Asking the members')
  const load = () =>
    whileBusy(refresh, async () => {
      const work = source.work().then(parts, (error) => [problem(error.message)])
      const lists = [
        listing('tasks', source.tasks(), taskTable),
        listing('locks', source.locks(), lockTable),
        listing('maps', source.maps(), mapTable),
      ]
      content.replaceChildren(...(await Promise.all([work, ...lists])).flat())
    })
  const refresh = button('Refresh', load)
  const close = button('Close', () => dialog.close())
  dialog.replaceChildren(h('h2', { id: 'dialog-title' }, 'Work'), content, h('footer', {}, close, refresh))
  dialog.showModal()
  load()
}

/** @type {<T>(what: string, request: Promise<T[]>, render: (all: T[]) => HTMLElement) => Promise<HTMLElement[]>} */
const listing = (what, request, render) =>
  request.then(
    (all) => (all.length ? [render(all)] : []),
    (error) => [h('small', {}, `No list of ${what}: ${error.message}`)],
  )

/** @type {(text: string) => HTMLElement} */
const problem = (text) => h('p', { 'data-tone': 'bad' }, text)

/** @type {(report: WorkReport) => HTMLElement[]} */
function parts({ groups, jobs, unanswered, failing }) {
  const all = groups.map(group)
  const rows = jobs.map((job) => ({ ...job, key: job.name })).sort((a, b) => +!a.idle - +!b.idle)
  if (rows.length) all.unshift(h('section', {}, h('h3', {}, 'Jobs'), table('Job', rows)))
  const failures = failing.map(({ state, title, detail, fix }) =>
    h('p', { 'data-tone': state === 'problem' ? 'bad' : 'warn' }, `${title}. ${detail} ${fix}`),
  )
  all.unshift(...failures)
  if (!all.length) all.push(h('p', {}, 'No member reports shared keys or jobs.'))
  if (unanswered.length) all.unshift(problem(`No answer from ${list(unanswered, 5)}.`))
  return all
}

/** @type {(group: GroupWork) => HTMLElement} */
function group({ name, is_exclusive, key_count, idle_count, duplicate_count, workers, keys }) {
  const shares = workers.map(
    ({ name, held_count, state }) => `${name} has ${held_count}${state === 'ready' ? '' : ` (${state})`}`,
  )
  return h(
    'section',
    {},
    h('h3', {}, `${name}: ${count(key_count, is_exclusive ? 'exclusive key' : 'shared key')}`),
    idle_count > 0 && problem(`${idle_count} without a known worker`),
    duplicate_count > 0 && problem(`${duplicate_count} with several workers`),
    h('p', {}, list(shares, 12)),
    table('Key', keys),
    key_count > keys.length && h('small', {}, `and ${key_count - keys.length} more`),
  )
}

/** @type {(title: string, keys: KeyWork[]) => HTMLElement} */
function table(title, keys) {
  /** @type {(tag: 'td' | 'th', texts: string[]) => HTMLElement} */
  const row = (tag, texts) => h('tr', {}, ...texts.map((text) => h(tag, {}, text)))
  const rows = keys.flatMap(({ key, holders, idle }) =>
    idle
      ? h(
          'tr',
          { 'data-tone': 'bad' },
          h('td', {}, key),
          h('td', { colspan: 3 }, idle.reason === 'unknown' ? idle.message : `none: ${idle.message}`),
        )
      : holders.map((it) => row('td', [key, it.name, `${it.token ?? ''}`, duration(it.since_millis)])),
  )
  return h('table', {}, row('th', [title, 'Worker', 'Token', 'Since']), ...rows)
}
