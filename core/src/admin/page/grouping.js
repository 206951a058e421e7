// Divides the members into groups. `by` is a key of PROPERTIES, or `tag:NAME`.

import { datacenter, NO_DATACENTER } from './words.js'

const TAG = 'tag:'
/** A cluster with fewer members is grouped by a tag only on request. */
const FEW_MEMBERS = 12
const MOST_AUTOMATIC_GROUPS = 16
const MOST_TAG_CHOICES = 50
/** Tags of members that tend to fail together. */
const PLACE = /zone|region|rack|site|^az$|^dc$/i

/** The label of each choice, and the group of a member. @type {Record<string, [string, (member: Member) => string]>} */
const PROPERTIES = {
  none: ['nothing', () => 'Members'],
  datacenter: ['datacenter', (member) => datacenter(member.datacenter)],
  program: ['program', ({ about }) => about?.program || 'Unknown program'],
  host: ['host', ({ about, ip }) => about?.host || ip || 'Unknown host'],
  version: ['seafoam version', ({ about }) => (about ? `seafoam ${about.version}` : 'Unknown version')],
}

export const byName = new Intl.Collator('en', { numeric: true }).compare

/** @type {(by: string) => boolean} */
export const isGrouping = (by) => Object.hasOwn(PROPERTIES, by) || by.startsWith(TAG)

/** @type {(by: string) => string} */
export const label = (by) => PROPERTIES[by]?.[0] ?? `tag ${by.slice(TAG.length)}`

/** Returns the title of a member's group. @type {(by: string, member: Member) => string} */
export function groupOf(by, member) {
  const property = PROPERTIES[by]
  if (property) return property[1](member)
  const name = by.slice(TAG.length)
  if (!Object.hasOwn(member.tags, name)) return `Without ${name}`
  return member.tags[name] ? `${name}=${member.tags[name]}` : name
}

/** Returns the groups, sorted by title. @type {(by: string, members: Iterable<Member>) => [string, Member[]][]} */
export function divide(by, members) {
  /** @type {Map<string, Member[]>} */
  const groups = new Map()
  for (const member of members) {
    const title = groupOf(by, member)
    if (!groups.get(title)?.push(member)) groups.set(title, [member])
  }
  return [...groups].sort(([a], [b]) => byName(a, b))
}

/**
 * Returns the ways to group these members, and the one to use by default.
 * @type {(members: Member[]) => { choices: string[], usual: string }}
 */
export function groupings(members) {
  /** @type {Map<string, string[]>} */
  const tags = new Map()
  for (const member of members) {
    for (const [name, value] of Object.entries(member.tags))
      if (!tags.get(name)?.push(value)) tags.set(name, [value])
  }
  const names = [...tags.keys()].sort(byName)
  const telling = names.filter((name) => {
    const values = tags.get(name) ?? []
    const { size } = new Set(values)
    const isCommon = members.length >= FEW_MEMBERS && values.length > members.length / 2
    return isCommon && size > 1 && size <= Math.min(MOST_AUTOMATIC_GROUPS, members.length / 2)
  })
  const tag = telling.find((name) => PLACE.test(name)) ?? telling[0]
  const hasDatacenters = members.some((member) => member.datacenter !== NO_DATACENTER)
  const properties = Object.keys(PROPERTIES).filter((by) => by !== 'datacenter' || hasDatacenters)
  return {
    choices: [...properties, ...names.slice(0, MOST_TAG_CHOICES).map((name) => TAG + name)],
    usual: hasDatacenters ? 'datacenter' : tag === undefined ? 'none' : TAG + tag,
  }
}
