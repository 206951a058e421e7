// The last run of each scheduled task, the locks that are held, and the shared maps.

import { h } from './dom.js'
import { duration, time } from './words.js'

/** @type {(tasks: TaskRecord[]) => HTMLElement} */
export function taskTable(tasks) {
  const titles = ['Task', 'Outcome', 'Since', 'Took', 'Host', 'Missed']
  const rows = tasks.map((task) => {
    const run = task.last_run
    const trouble = Math.max(task.last_failure_millis ?? 0, task.last_missed_millis ?? 0)
    const took = run?.duration_millis ?? null
    const texts = [
      task.name,
      run?.outcome ?? 'missed',
      run ? duration(time.now() - run.started_millis) : '',
      took === null ? '' : duration(took),
      run ? `${run.host} ${run.member}` : '',
      `${task.missed}`,
    ]
    const tone = trouble > (task.last_success_millis ?? 0) ? 'bad' : undefined
    return h('tr', { 'data-tone': tone }, ...texts.map((text) => h('td', {}, text)))
  })
  return section('Scheduled tasks', titles, rows)
}

/** @type {(locks: LockRecord[]) => HTMLElement} */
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
    return h('tr', {}, ...texts.map((text) => h('td', {}, text)))
  })
  return section('Locks', ['Lock', 'Holder', 'Age', 'Expires', 'Waiters'], rows)
}

/** @type {(maps: MapInfo[]) => HTMLElement} */
export function mapTable(maps) {
  const rows = maps.map(({ name, entries, bytes, max_bytes, copies, problem }) => {
    const size = `${Math.ceil(bytes / 1024)} KiB (${Math.round((100 * bytes) / max_bytes)} %)`
    const texts = [name, `${entries}`, size, copies.join(', '), problem ?? 'available']
    return h('tr', { 'data-tone': problem ? 'bad' : undefined }, ...texts.map((text) => h('td', {}, text)))
  })
  return section('Shared maps', ['Map', 'Entries', 'Size', 'Copies', 'State'], rows)
}

/** @type {(heading: string, titles: string[], rows: HTMLElement[]) => HTMLElement} */
function section(heading, titles, rows) {
  const head = h('tr', {}, ...titles.map((title) => h('th', {}, title)))
  return h('section', {}, h('h3', {}, heading), h('table', {}, head, ...rows))
}
