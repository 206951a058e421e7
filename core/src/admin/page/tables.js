// The tables of the view of work.

import { h } from './dom.js'
import { count, duration, list, listParts, time } from './words.js'

/** Maximum number of rows for the keys of a group. */
export const MOST_KEYS = 200
const NO_PEERS =
  'This node has no peers, so it cannot see which other processes wait for a job or have failed.'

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

/** @type {(report: WorkReport, model: Model) => HTMLElement[]} */
export function jobTable({ jobs, unanswered, failing }, { hasPeers }) {
  const rows = jobs.map((job) => ({ ...job, key: job.name })).sort((a, b) => +!a.idle - +!b.idle)
  return [
    ...(unanswered.length
      ? [problem(`No answer from ${list(unanswered, 5)}, whose work may be missing.`)]
      : []),
    ...failing.map(({ state, title, detail, fix }) =>
      h('p', { 'data-tone': state === 'problem' ? 'bad' : 'warn' }, `${title}. ${detail} ${fix}`),
    ),
    ...keyTable('Job', rows),
    ...(hasPeers ? [] : [h('small', {}, NO_PEERS)]),
  ]
}

/** @type {(report: WorkReport, search: string) => HTMLElement[]} */
export const keyTables = ({ groups }, search) =>
  groups.length ? groups.map((each) => group(each, search)) : table([], [])

/** @type {(group: GroupWork, search: string) => HTMLElement} */
function group({ name, is_exclusive, key_count, idle_count, duplicate_count, workers, keys }, search) {
  const found = keys.filter(({ key }) => key.includes(search))
  const omitted = key_count - keys.length + Math.max(0, found.length - MOST_KEYS)
  const shares = workers.map(
    ({ name, held_count, state }) => `${name} has ${held_count}${state === 'ready' ? '' : ` (${state})`}`,
  )
  return h(
    'section',
    {},
    h('h4', {}, `${name}: ${count(key_count, is_exclusive ? 'exclusive key' : 'shared key')}`),
    idle_count > 0 && problem(`${idle_count} without a known worker`),
    duplicate_count > 0 && problem(`${duplicate_count} with several workers`),
    h('p', {}, listParts(shares, 12).join('')),
    omitted > 0 &&
      h('small', {}, `${omitted} more are not shown. "seafoam work ${name} --limit ${key_count}" lists all.`),
    ...keyTable('Key', found.slice(0, MOST_KEYS)),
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
      cut(run?.member ?? '', 47),
      cut(run?.host ?? '', 40),
      `${task.missed}`,
    ]
    return { texts, isBad: trouble > (task.last_success_millis ?? 0) }
  })
  return table(['Task', 'Outcome', 'Since', 'Took', 'Member', 'Host', 'Missed'], rows)
}

/** @type {(locks: LockRecord[], model: Model) => HTMLElement[]} */
export function lockTable(locks, { members }) {
  const rows = locks.map((lock) => {
    // The label of a member without a name ends with its host.
    const member = members.get(lock.holder) ?? members.get(lock.holder.replace(/@.*/, ''))
    const status = member?.status !== 'alive' && member?.status
    const notes = [status, lock.is_revoked && 'told to stop'].filter(Boolean).join(', ')
    const expiry = `in ${duration(lock.remaining_millis)}`
    const texts = [
      lock.name || `id:${lock.id}`,
      cut(lock.holder, 47) + (notes && ` (${notes})`),
      lock.acquired_millis === null ? '' : duration(time.now() - lock.acquired_millis),
      lock.has_lease && !lock.is_revoked ? `${expiry} unless renewed` : expiry,
      `${lock.waiters}`,
    ]
    return { texts, isBad: !!status }
  })
  const queue = h('small', {}, 'A process that has crashed can stay in the queue until its turn.')
  const all = table(['Lock', 'Holder', 'Age', 'Expires', 'Queued'], rows)
  return locks.some(({ waiters }) => waiters) ? [...all, queue] : all
}

/** @type {(maps: MapInfo[], local: string) => HTMLElement[]} */
export function mapTable(maps, local) {
  const rows = maps.map(({ name, entries, bytes, max_bytes, copies, problem }) => {
    const size = `${Math.ceil(bytes / 1024)} KiB (${Math.round((100 * bytes) / max_bytes)} %)`
    return { texts: [name, `${entries}`, size, copies.join(', '), problem ?? 'available'], isBad: !!problem }
  })
  const limit = `Only maps that ${local} has opened are listed. Other members may have more.`
  return [...table(['Map', 'Entries', 'Size', 'Copies', 'State'], rows), h('small', {}, limit)]
}
