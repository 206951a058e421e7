// Shows how many members run each version while they differ, as during an upgrade.

import { button, fill, h } from './dom.js'
import { divide } from './grouping.js'

const LABELS = { program: 'Programs', 'tag:version': 'Versions', version: 'Library' }
const MOST_VERSIONS = 6

/**
 * Counts the running members by each kind of version in which they differ, most frequent first.
 * @type {(members: Member[]) => { by: string, label: string, counts: [string, number][] }[]}
 */
export function versions(members) {
  const running = members.filter(({ status }) => status === 'alive' || status === 'suspected')
  return Object.entries(LABELS).flatMap(([by, label]) => {
    // Members without the tag are not part of that upgrade.
    const concerned = running.filter(({ tags }) => by !== 'tag:version' || 'version' in tags)
    const groups = divide(by, concerned).sort(([, a], [, b]) => b.length - a.length)
    return groups.length > 1
      ? { by, label, counts: groups.map(([title, { length }]) => [title, length]) }
      : []
  })
}

/** @type {(root: HTMLElement, members: Member[], choose: (by: string, group: string) => void) => void} */
export function writeVersions(root, members, choose) {
  const found = versions(members)
  fill(root, found, () =>
    found.map(({ by, label, counts }) => {
      const shown = counts.slice(0, MOST_VERSIONS).map(([title, number]) => {
        const link = button(title, () => choose(by, title), 'link')
        return h('span', {}, link, ` on ${number}`)
      })
      const rest = counts.length - shown.length
      return h('p', {}, h('small', {}, label), ...shown, rest > 0 && `and ${rest} more`)
    }),
  )
}
