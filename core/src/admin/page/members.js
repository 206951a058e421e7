// The list of members. Each member keeps its row, and only what changed is written.

import { fill, h, keepFocus, mark, setText, visible } from './dom.js'
import { byName, groupOf } from './grouping.js'
import { datacenter, duration, list, NO_DATACENTER, role, roundTrip, tagList, time, uptime } from './words.js'

const COLUMNS = {
  name: 'Member',
  status: 'Status',
  role: 'Role',
  ping: 'Round trip',
  uptime: 'Uptime',
  address: 'Address',
  tags: 'Program and tags',
}
/** Key of the group of members in trouble. It sorts before all titles. */
const ATTENTION = ''
/** Key of the group of members that have left. It sorts last. */
const LEFT = '\uffff'
/** @type {Record<string, number>} */
const STEPS = { ArrowDown: 1, ArrowUp: -1, PageDown: 10, PageUp: -10, Home: -1e6, End: 1e6 }

/** @type {(member: Member, model: Model) => boolean} */
const isFailing = ({ name, status }, { links }) =>
  status === 'suspected' || status === 'dead' || links.has(name)

/** Writes the cells that change with time. @type {(row: Row, member: Member, model: Model) => void} */
function writeTimes({ cells }, member, model) {
  const { name, status, stuck_groups: stuck } = member
  const since = isFailing(member, model) && model.since.get(name)
  const lasted = since ? ` for ${duration(time.now() - since)}` : ''
  const link = model.links.has(name) ? ', one way' : ''
  setText(cells.status, status + lasted + link + (stuck?.length ? ', does not read' : ''))
  setText(cells.uptime, uptime(member))
}

export class MemberList {
  /** @type {Map<string, Row>} */
  #rows = new Map()
  /** Sorted by key. @type {Group[]} */
  #groups = []
  /** The row that the Tab key reaches. @type {HTMLElement | undefined} */
  #current
  /** The grouping of the rows. */
  by = 'none'

  /** @param {HTMLElement} root @param {Open} open */
  constructor(root, open) {
    this.root = root
    const headers = Object.values(COLUMNS).map((name) => h('span', { role: 'columnheader' }, name))
    root.append(h('div', { role: 'row', class: 'head' }, ...headers))
    root.addEventListener('click', ({ target }) => {
      const row = /** @type {HTMLElement} */ (target).closest('.row')
      // Selecting text to copy it is no click.
      if (row instanceof HTMLElement && getSelection()?.isCollapsed)
        open(this.#reach(row)?.dataset.name ?? '')
    })
    root.addEventListener('keydown', (event) => {
      const step = STEPS[event.key]
      const isOpening = event.key === 'Enter' || event.key === ' '
      if (!this.#current || event.ctrlKey || event.altKey || event.metaKey || !(step || isOpening)) return
      event.preventDefault()
      if (!step) return open(this.#current.dataset.name ?? '')
      const rows = this.shown
      const index = rows.indexOf(this.#current) + step
      this.#reach(rows[Math.max(0, Math.min(rows.length - 1, index))])?.focus()
    })
  }

  /** The rows that are shown, from top to bottom. */
  get shown() {
    return this.#groups.flatMap(({ rows }) =>
      rows.map(({ element }) => element).filter(({ hidden }) => !hidden),
    )
  }

  /**
   * Writes some members, and shows those that match.
   * @param {Model} model @param {Iterable<string>} names @param {(member: Member) => boolean} matches
   */
  update(model, names, matches) {
    const hadFocus = this.#current === document.activeElement
    const place = hadFocus && this.#current ? this.shown.indexOf(this.#current) : 0
    keepFocus(this.root, () => this.#update(model, names, matches))
    if (this.#current?.isConnected && !this.#current.hidden) return
    const { shown } = this
    this.#reach(shown[place] ?? shown.at(-1))
    if (hadFocus) this.focus('')
  }

  /** @param {Model} model */
  tick(model) {
    for (const row of this.#rows.values()) {
      const member = model.members.get(row.name)
      if (member && !row.element.hidden) writeTimes(row, member, model)
    }
  }

  /** @param {Model} model @param {Iterable<string>} names @param {(member: Member) => boolean} matches */
  #update(model, names, matches) {
    for (const name of names) {
      const member = model.members.get(name)
      const row = this.#rows.get(name) ?? (member && this.#create(name))
      if (member && row) {
        this.#write(row, member, model)
        row.element.hidden = !matches(member)
      } else if (row) {
        this.#take(row)
        row.element.remove()
        this.#rows.delete(name)
      }
    }
    for (const { element, rows } of this.#groups) if (!rows.length) element.remove()
    this.#groups = this.#groups.filter(({ rows }) => rows.length)
    for (const { key, element, title, rows } of this.#groups) {
      const shown = rows.filter((row) => !row.element.hidden).length
      setText(title, `${key === LEFT ? 'Left' : key || 'Needs attention'} · ${shown}`)
      element.hidden = !shown
      // An estimate for the scroll bar, until the group is drawn.
      element.style.containIntrinsicBlockSize = `auto ${2 * shown}rem`
    }
  }

  /** Focuses a member's row, or another one if that is not shown. @param {string} name */
  focus(name) {
    const row = this.#rows.get(name)?.element
    const target = this.#reach(row && !row.hidden ? row : this.#current) ?? this.root
    target.focus()
  }

  /** Marks the member whose details are open. @param {string} name */
  select(name) {
    for (const row of this.#rows.values()) row.element.ariaSelected = String(row.name === name)
  }

  /** @param {string} name @returns {Row} */
  #create(name) {
    const cells = /** @type {Row['cells']} */ (
      Object.fromEntries(
        Object.keys(COLUMNS).map((key) => [
          key,
          h('span', { role: key === 'name' ? 'rowheader' : 'gridcell', class: key }),
        ]),
      )
    )
    const element = h(
      'div',
      { role: 'row', class: 'row', tabindex: -1, 'data-name': name },
      ...Object.values(cells),
    )
    const row = { name, element, cells }
    this.#rows.set(name, row)
    return row
  }

  /** @param {Row} row @param {Member} member @param {Model} model */
  #write(row, member, model) {
    const { name, status, rank, address, about, datacenter: number } = member
    const { cells, element } = row
    const stuck = member.stuck_groups ?? []
    const isTroubled = isFailing(member, model) || stuck.length > 0
    this.#place(row, isTroubled ? ATTENTION : status === 'left' ? LEFT : groupOf(this.by, member))
    const isLocal = name === model.local
    if (element.dataset.status !== status) element.dataset.status = status
    if (element.dataset.rank !== rank) element.dataset.rank = rank
    fill(cells.name, [status, isLocal], () => [
      mark(status),
      h('b', {}, name),
      isLocal && h('small', {}, 'this node'),
    ])
    writeTimes(row, member, model)
    setText(cells.role, role(member))
    setText(cells.ping, isLocal ? '' : roundTrip(member.ping_millis))
    // A member without a name has its address as its name.
    setText(cells.address, name === address && about ? `${about.host}, pid ${about.pid}` : address)
    const tags = tagList(member.tags)
    if (about?.program) tags.unshift(about.program)
    if (isTroubled && number !== NO_DATACENTER) tags.unshift(datacenter(number))
    if (stuck.length) tags.unshift(`not read: ${list(stuck)}`)
    cells.tags.title = visible(tags.join('\n'))
    fill(cells.tags, tags, () => tags.map((tag) => h('span', {}, tag)))
  }

  /** Puts a row into its place in its group. @param {Row} row @param {string} key */
  #place(row, key) {
    if (row.group?.key === key) return
    this.#take(row)
    const group = this.#groups.find((each) => each.key === key) ?? this.#createGroup(key)
    // From the end, because the endpoint sorts members by name too.
    const index = group.rows.findLastIndex((each) => byName(each.name, row.name) < 0) + 1
    group.element.insertBefore(row.element, group.rows[index]?.element ?? null)
    group.rows.splice(index, 0, row)
    row.group = group
  }

  /** @param {string} key */
  #createGroup(key) {
    const title = h('span', { role: 'rowheader' })
    const element = h(
      'div',
      { role: 'rowgroup', class: 'group' },
      h('div', { role: 'row', class: 'title' }, title),
    )
    const next = this.#groups.find((each) => byName(each.key, key) > 0)
    this.root.insertBefore(element, next?.element ?? null)
    /** @type {Group} */
    const group = { key, element, title, rows: [] }
    this.#groups.splice(next ? this.#groups.indexOf(next) : this.#groups.length, 0, group)
    return group
  }

  /** @param {Row} row */
  #take({ group, element }) {
    if (group) group.rows = group.rows.filter((each) => each.element !== element)
  }

  /** Makes a row the one that the Tab key reaches. @param {HTMLElement | undefined} row */
  #reach(row) {
    if (this.#current) this.#current.tabIndex = -1
    if (row) row.tabIndex = 0
    this.#current = row
    return row
  }
}
