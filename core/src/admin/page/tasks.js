// The last run of each scheduled task.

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
  const head = h('tr', {}, ...titles.map((title) => h('th', {}, title)))
  return h('section', {}, h('h3', {}, 'Scheduled tasks'), h('table', {}, head, ...rows))
}
