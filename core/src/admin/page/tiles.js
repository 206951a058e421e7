// One tile for each group of members, with a mark for each member. A tile is also a filter.

import { button, h, keepFocus, setText } from './dom.js'
import { divide } from './grouping.js'
import { count } from './words.js'

/** With fewer members in a single group, the list shows as much as a tile. */
const FEW_MEMBERS = 40
const MOST_TILES = 24
const CELL = 7
const FEWEST_COLUMNS = 20
const MOST_COLUMNS = 130
const SVG = 'http://www.w3.org/2000/svg'
/** Shapes of a member in its cell. They differ in more than colour. @type {[Status, string][]} */
const SHAPES = [
  ['alive', 'h5v5h-5z'],
  ['suspected', 'm2.5-1l3.5 7h-7z'],
  ['dead', 'l5 5m0-5l-5 5'],
  ['left', 'm0 2.5h5'],
  ['unknown', 'm2 2.5h1'],
]

/** By title of the group. @type {Map<string, Tile>} */
const tiles = new Map()

/** @type {(root: HTMLElement, members: Member[], by: string, chosen: string, choose: (title: string) => void) => void} */
export function writeTiles(root, members, by, chosen, choose) {
  const all = divide(by, members)
  root.hidden = !chosen && all.length < 2 && members.length < FEW_MEMBERS
  /** Of too many groups, the chosen one and those with dead members are shown. @type {(group: [string, Member[]]) => number} */
  const weight = ([title, group]) => (title === chosen ? 2 : +group.some(({ status }) => status === 'dead'))
  const shown = new Set([...all].sort((a, b) => weight(b) - weight(a)).slice(0, MOST_TILES))
  const groups = new Map(all.filter((group) => shown.has(group)))
  keepFocus(root, () => {
    for (const [title, { element }] of tiles) {
      if (groups.has(title)) continue
      element.remove()
      tiles.delete(title)
    }
    for (const [index, [title, group]] of [...groups].entries()) {
      const tile = tiles.get(title) ?? create(title, choose)
      if (root.children[index] !== tile.element) root.insertBefore(tile.element, root.children[index] ?? null)
      tile.element.ariaPressed = String(title === chosen)
      const statuses = group.map(({ status }) => status)
      const key = statuses.map((status) => status[0]).join('')
      if (tile.drawn !== key) draw(tile, statuses)
      tile.drawn = key
    }
  })
}

/** @type {(title: string, choose: (title: string) => void) => Tile} */
function create(title, choose) {
  const state = h('span')
  const drawing = document.createElementNS(SVG, 'svg')
  for (const [status] of SHAPES) {
    drawing.append(document.createElementNS(SVG, 'path'))
    drawing.lastElementChild?.setAttribute('class', status)
  }
  const element = button('', () => choose(title))
  element.append(h('b', {}, title), state, drawing)
  const tile = { element, state, drawing, drawn: '' }
  tiles.set(title, tile)
  return tile
}

/** @param {Tile} tile @param {Status[]} statuses */
function draw({ element, state, drawing }, statuses) {
  const columns = Math.min(MOST_COLUMNS, Math.max(FEWEST_COLUMNS, Math.ceil(statuses.length / 4)))
  const [width, height] = [columns * CELL, Math.ceil(statuses.length / columns) * CELL]
  drawing.setAttribute('viewBox', `-1 -1 ${width} ${height}`)
  drawing.setAttribute('width', `${width}`)
  drawing.toggleAttribute('data-large', columns > 2 * FEWEST_COLUMNS)
  for (const [index, [status, shape]] of SHAPES.entries()) {
    const moves = statuses.map((each, at) =>
      each === status ? `M${(at % columns) * CELL} ${Math.floor(at / columns) * CELL}${shape}` : '',
    )
    drawing.children[index]?.setAttribute('d', moves.join(''))
  }
  const number = (/** @type {Status} */ status) => statuses.filter((each) => each === status).length
  const [dead, silent] = [number('dead'), number('suspected')]
  element.dataset.tone = dead ? 'bad' : silent ? 'warn' : 'good'
  element.title = count(statuses.length, 'member')
  const all = dead > 1 && dead === statuses.length ? 'all ' : ''
  setText(state, dead ? `${all}${dead} dead` : silent ? `${silent} suspected` : `${statuses.length}`)
}
