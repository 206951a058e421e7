// The list of events, newest first.

import { button, h, keepFocus, mark, setText, visible } from './dom.js'
import { listParts, predicate, when } from './words.js'

/** @type {(entry: Entry, open: Open) => HTMLElement} */
function line(entry, open) {
  const names = listParts(entry.names).map((part) =>
    entry.names.includes(part) ? button(part, () => open(part), 'link') : part,
  )
  const payload = entry.payload !== undefined && h('q', { dir: 'auto' }, new Text(visible(entry.payload)))
  return h(
    'li',
    {},
    h('time', {}, when(entry)),
    mark(entry.tone),
    h('span', {}, ...names, predicate(entry), payload),
    h('small', {}, entry.kind),
  )
}

/** What is on the page. @type {Map<Entry, HTMLElement>} */
let lines = new Map()
let newest = 0

/**
 * Writes the entries, oldest first, or, while paused, only how many are new.
 * @type {(root: HTMLElement, pause: HTMLElement, entries: Entry[], open: Open) => void}
 */
export function writeTimeline(root, pause, entries, open) {
  const isPaused = 'paused' in pause.dataset
  const waiting = isPaused ? entries.filter(({ id }) => id > newest).length : 0
  setText(pause, isPaused ? `Resume${waiting ? ` (${waiting} new)` : ''}` : 'Pause')
  if (isPaused) return
  newest = Math.max(0, ...entries.map(({ id }) => id))
  const next = new Map(entries.map((entry) => [entry, lines.get(entry) ?? line(entry, open)]))
  keepFocus(root, () => {
    for (const [entry, element] of lines) if (!next.has(entry)) element.remove()
    // From the end, so that a line that is in its place is not touched.
    let below = null
    for (const element of next.values()) {
      if (!element.isConnected || element.nextSibling !== below) root.insertBefore(element, below)
      below = element
    }
  })
  lines = next
}
