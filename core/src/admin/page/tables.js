// The tables of the view of work.

import { h } from './dom.js'
import { count, duration, list, listParts, short, time } from './words.js'

/** @type {(text: string) => HTMLElement} */
export const problem = (text) => h('p', { 'data-tone': 'bad' }, text)

/** Returns a table, or a word if it has no rows. @type {(titles: string[], rows: { texts: string[], isBad?: boolean }[]) => HTMLElement[]} */
function table(titles, rows) {
  if (!rows.length) return [h('p', {}, 'None.')]
  const body = rows.map(({ texts, isBad }) => {
    const cells = texts.map((text, index) => h('td', { 'data-title': titles[index] }, text))
    return h('tr', { 'data-tone': isBad && 'bad' }, ...cells)
  })
  return [h('table', {}, h('tr', {}, ...titles.map((title) => h('th', {}, title))), ...body)]
}

/** @type {(report: WorkReport) => HTMLElement[]} */
export function workTables({ groups, jobs, unanswered, failing }) {
  const rows = jobs.map((job) => ({ ...job, key: job.name })).sort((a, b) => +!a.idle - +!b.idle)
  return [
    ...(unanswered.length
      ? [problem(`No answer from ${list(unanswered, 5)}, whose work may be missing.`)]
      : []),
    ...failing.map(({ state, title, detail, fix }) =>
      h('p', { 'data-tone': state === 'problem' ? 'bad' : 'warn' }, `${title}. ${detail} ${fix}`),
    ),
    ...(rows.length || !groups.length ? keyTable('Job', rows) : []),
    ...groups.map(group),
  ]
}

/** @type {(group: GroupWork) => HTMLElement} */
function group({ name, is_exclusive, key_count, idle_count, duplicate_count, workers, keys }) {
  const shares = workers.map(
    ({ name, held_count, state }) =>
      `${short(name)} has ${held_count}${state === 'ready' ? '' : ` (${state})`}`,
  )
  return h(
    'section',
    {},
    h('h4', {}, `${name}: ${count(key_count, is_exclusive ? 'exclusive key' : 'shared key')}`),
    idle_count > 0 && problem(`${idle_count} without a known worker`),
    duplicate_count > 0 && problem(`${duplicate_count} with several workers`),
    h('p', {}, listParts(shares, 12).join('')),
    ...keyTable('Key', keys),
    key_count > keys.length && h('small', {}, `and ${key_count - keys.length} more`),
  )
}

/** @type {(title: string, keys: KeyWork[]) => HTMLElement[]} */
function keyTable(title, keys) {
  const rows = keys.flatMap(({ key, holders, idle }) =>
    idle
      ? {
          texts: [key, idle.reason === 'unknown' ? idle.message : `none: ${idle.message}`, '', ''],
          isBad: true,
        }
      : holders.map((it) => ({ texts: [key, it.name, `${it.token ?? ''}`, duration(it.since_millis)] })),
  )
  return table([title, 'Worker', 'Token', 'Since'], rows)
}

/** Marks a name that fills its place in a record. @type {(name: string, bytes: number) => string} */
const cut = (name, bytes) => (name.length < bytes ? name : `${name}…`)

/** @type {(tasks: TaskRecord[]) => HTMLElement[]} */
export function taskTable(tasks) {
  const rows = tasks.map((task) => {
    const run = task.last_run
    const trouble = Math.max(task.last_failure_millis ?? 0, task.last_missed_millis ?? 0)
    const took = run?.duration_millis ?? null
    const texts = [
      task.name,
      run?.outcome ?? 'missed',
      run ? duration(time.now() - run.started_millis) : '',
      took === null ? '' : duration(took),
      run ? `${cut(run.host, 40)} ${cut(run.member, 47)}` : '',
      `${task.missed}`,
    ]
    return { texts, isBad: trouble > (task.last_success_millis ?? 0) }
  })
  return table(['Task', 'Outcome', 'Since', 'Took', 'Host', 'Missed'], rows)
}

/** @type {(locks: LockRecord[]) => HTMLElement[]} */
export function lockTable(locks) {
  const rows = locks.map((lock) => {
    const expiry = `in ${duration(lock.remaining_millis)}`
    const texts = [
      lock.name || `id:${lock.id}`,
      lock.is_revoked ? `${lock.holder} (told to stop)` : lock.holder,
      lock.acquired_millis === null ? '' : duration(time.now() - lock.acquired_millis),
      lock.has_lease && !lock.is_revoked ? `${expiry} unless renewed` : expiry,
      `${lock.waiters}`,
    ]
    return { texts }
  })
  return table(['Lock', 'Holder', 'Age', 'Expires', 'Waiters'], rows)
}

/** @type {(maps: MapInfo[], local: string) => HTMLElement[]} */
export function mapTable(maps, local) {
  const rows = maps.map(({ name, entries, bytes, max_bytes, copies, problem }) => {
    const size = `${Math.ceil(bytes / 1024)} KiB (${Math.round((100 * bytes) / max_bytes)} %)`
    return { texts: [name, `${entries}`, size, copies.join(', '), problem ?? 'available'], isBad: !!problem }
  })
  const limit = `Only maps that ${short(local)} has opened are listed. Other members may have more.`
  return [...table(['Map', 'Entries', 'Size', 'Copies', 'State'], rows), h('small', {}, limit)]
}
