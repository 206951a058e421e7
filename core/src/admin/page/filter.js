// Which members are shown, and in which groups. The address of the page keeps it.

import { groupOf, isGrouping } from './grouping.js'
import { role, tagList } from './words.js'

const STATUS = /^(alive|suspected|dead|left|unknown)$/

/** @type {(query: string) => Filter} */
export function readFilter(query) {
  const values = new URLSearchParams(query)
  const status = values.get('status') ?? ''
  const by = values.get('by') ?? ''
  const group = values.get('group') ?? ''
  return {
    search: values.get('q') ?? '',
    status: /** @type {Filter['status']} */ (STATUS.test(status) ? status : ''),
    ...(isGrouping(by) ? { by, group } : { by: '', group: '' }),
    member: values.get('member') ?? '',
  }
}

/** @type {(filter: Filter) => string} */
export function writeFilter({ search, ...rest }) {
  const values = Object.entries({ q: search.trim(), ...rest })
  const query = new URLSearchParams(values.filter(([, value]) => value)).toString()
  return query && `?${query}`
}

/** Returns everything by which a member can be found, in lower case. @type {(member: Member) => string} */
function searchText(member) {
  const { name, address, status, tags, groups = [], about } = member
  const process = about ? [about.program, about.language, about.version, about.host, about.pid] : []
  return [name, address, status, role(member), ...tagList(tags), ...groups, ...process]
    .join(' ')
    .toLowerCase()
}

/** @type {(filter: Filter) => (member: Member) => boolean} */
export function matcher({ search, status, by, group }) {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean)
  return (member) => {
    if (status && member.status !== status) return false
    if (group && groupOf(by, member) !== group) return false
    const text = words.length ? searchText(member) : ''
    // "dead" does not find a healthy member named deadline-1.
    return words.every((word) => (STATUS.test(word) ? text.split(/[ =]/) : text).includes(word))
  }
}
