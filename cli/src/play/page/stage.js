// Draws the true state of the cluster. The ring around a node shows what the others think of it.

import { arrange, VIEW_BOX } from './layout.js'

const SVG = 'http://www.w3.org/2000/svg'
/** Nodes that are smaller than this have no label. */
const LABEL_SIZE = 15
/** How long a packet is shown on its way. Its real way takes about a millisecond. */
const FLIGHT_MILLIS = 350
const MOST_FLIGHTS = 80
/** @type {Record<string, number>} */
const STEPS = {
  ArrowRight: 1,
  ArrowDown: 1,
  ArrowLeft: -1,
  ArrowUp: -1,
  PageDown: 10,
  PageUp: -10,
  Enter: 0,
  ' ': 0,
}

/** @type {(tag: string, attributes: Record<string, string | number>, ...children: Element[]) => SVGElement} */
function svg(tag, attributes, ...children) {
  const element = document.createElementNS(SVG, tag)
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, `${value}`)
  element.append(...children)
  return element
}

/** Sets an attribute, if it is another one. @type {(element: Element, name: string, value: string) => void} */
function set(element, name, value) {
  if (element.getAttribute(name) !== value) element.setAttribute(name, value)
}

/** Returns the state of a node in words. @type {(node: Figure, isLeader: boolean) => string} */
export function describe({ state, has_left: hasLeft, unplugged, seen }, isLeader) {
  const parts = [hasLeft ? 'has left' : state === 'ended' ? 'not running' : state]
  if (isLeader) parts.push('leads')
  if (unplugged) parts.push('off the network')
  const [alive, suspected, gone] = seen
  const others = alive + suspected + gone
  const opinions = [
    [gone, hasLeft ? 'gone' : 'dead'],
    [suspected, 'suspected'],
  ].flatMap(([count, word]) => (count ? [`seen as ${word} by ${count} of ${others} nodes`] : []))
  return [...parts, ...opinions].join(', ')
}

export class Stage {
  /** @type {{ root: SVGElement, arcs: SVGElement[], label: SVGElement, title: SVGElement }[]} */
  #nodes = []
  /** Packets on their way. @type {{ at: number, from: number, to: number }[]} */
  #flights = []
  /** @type {import('./layout.js').Place[]} */
  #places = []
  #isFlying = false
  #lastPacket = 0
  #reached = 0
  #packets = svg('path', { class: 'packets' })
  #cut = svg('line', { class: 'cut', y1: 0, y2: 330 })
  #layer = svg('g', {})
  /** Names the leader if the nodes are too small for labels. */
  #flag = svg('text', { class: 'flag' })
  /** Stands at the node whose view is shown. */
  #eye = svg(
    'g',
    { class: 'eye' },
    svg('path', { d: 'M-8 0Q0 -10 8 0Q0 10 -8 0Z' }),
    svg('circle', { r: 2.4 }),
  )

  /** @param {(name: string) => void} choose */
  constructor(choose) {
    this.choose = choose
    this.element = svg('svg', { viewBox: VIEW_BOX, role: 'group', 'aria-label': 'Nodes' })
    this.element.append(this.#cut, this.#packets, this.#layer, this.#eye, this.#flag)
    this.element.addEventListener('keydown', (event) => {
      const count = this.#nodes.length
      const step = { ...STEPS, Home: -this.#reached, End: -this.#reached - 1 }[event.key]
      if (step === undefined || event.altKey) return
      event.preventDefault()
      this.#reach((this.#reached + (step % count) + count) % count)
    })
  }

  /** Chooses a node, and gives it the focus. @param {number} index */
  #reach(index) {
    this.#reached = index
    this.#nodes[index]?.root.focus()
    this.choose(this.#nodes[index]?.root.dataset.name ?? '')
  }

  /** @param {number} index */
  #create(index) {
    const arcs = ['alive', 'suspected', 'gone'].map((name) =>
      svg('circle', { class: `arc ${name}`, pathLength: 1 }),
    )
    const label = svg('text', { dy: '0.35em' })
    const title = svg('title', {})
    const letter = svg('rect', { class: 'letter' })
    const body = svg('circle', { class: 'body' })
    const root = svg('g', { role: 'button' }, title, body, ...arcs, label, letter)
    root.addEventListener('click', () => this.#reach(index))
    this.#layer.append(root)
    return { root, arcs, label, title }
  }

  /** @param {Frame} frame @param {string} viewpoint @param {string} chosen */
  draw(frame, viewpoint, chosen) {
    const { nodes, leader, setup } = frame
    const { places, cut } = arrange(nodes)
    this.#places = places
    set(this.#cut, 'x1', `${cut ?? -9}`)
    set(this.#cut, 'x2', `${cut ?? -9}`)
    while (this.#nodes.length > nodes.length) this.#nodes.pop()?.root.remove()
    while (this.#nodes.length < nodes.length) this.#nodes.push(this.#create(this.#nodes.length))
    if (this.#reached >= nodes.length) this.#reached = 0
    const chief = places[leader ?? -1]
    const flag = chief && chief.size < LABEL_SIZE ? `${nodes[leader ?? -1]?.name} leads` : ''
    if (this.#flag.textContent !== flag) this.#flag.textContent = flag
    if (chief) this.#flag.style.translate = `${chief.x}px ${Math.max(12, chief.y - chief.size - 3)}px`
    for (const [index, node] of nodes.entries()) {
      const drawn = this.#nodes[index]
      const place = places[index]
      if (!drawn || !place) continue
      const { root, arcs, label, title } = drawn
      if (node.name === viewpoint) {
        const away = 0.8 * place.size
        this.#eye.style.transform = `translate(${place.x + away}px, ${place.y - away}px)`
      }
      const isLeader = index === leader
      const isVoter = index < setup.voters
      const hasLetter = node.has_broadcast
      const text = `${node.name}: ${describe(node, isLeader)}${hasLetter ? ', has the last broadcast' : ''}`
      root.style.transform = `translate(${place.x}px, ${place.y}px)`
      root.style.setProperty('--size', `${place.size}px`)
      set(root, 'tabindex', index === this.#reached ? '0' : '-1')
      set(root, 'data-name', node.name)
      set(root, 'data-state', node.state)
      set(root, 'data-role', isLeader ? 'leader' : isVoter ? 'voter' : '')
      root.toggleAttribute('data-unplugged', node.unplugged)
      root.toggleAttribute('data-left', node.has_left)
      root.toggleAttribute('data-letter', hasLetter)
      set(root, 'aria-pressed', `${node.name === chosen}`)
      set(root, 'aria-label', text)
      if (title.textContent !== text) title.textContent = text
      const name = place.size < LABEL_SIZE ? '' : node.name
      if (label.textContent !== name) label.textContent = name
      this.#ring(arcs, node.seen)
    }
    this.#launch(frame)
  }

  /** Shares the ring among the opinions. @param {SVGElement[]} arcs @param {number[]} seen */
  #ring(arcs, seen) {
    const all = seen.reduce((a, b) => a + b, 0) || 1
    let start = 0
    for (const [index, arc] of arcs.entries()) {
      const share = (seen[index] ?? 0) / all
      set(arc, 'stroke-dasharray', `${share.toFixed(4)} 2`)
      set(arc, 'stroke-dashoffset', `${(-start).toFixed(4)}`)
      start += share
    }
  }

  /** Lets the packets fly that are new. @param {Frame} frame */
  #launch({ packets, now }) {
    if (matchMedia('(prefers-reduced-motion: reduce)').matches) return
    const isEarlier = this.#lastPacket > now
    const fresh = packets.filter(([at]) => isEarlier || at > this.#lastPacket)
    this.#lastPacket = now
    const room = MOST_FLIGHTS - this.#flights.length
    const step = Math.max(1, Math.ceil(fresh.length / Math.max(1, room)))
    const start = performance.now()
    for (const [index, [, from, to]] of fresh.entries()) {
      // Packets of one frame do not start all at once.
      if (index % step === 0 && room > 0)
        this.#flights.push({ at: start + (index / fresh.length) * 100, from, to })
    }
    if (this.#flights.length && !this.#isFlying) requestAnimationFrame(this.#fly)
  }

  #fly = () => {
    const now = performance.now()
    this.#flights = this.#flights.filter(({ at }) => now - at < FLIGHT_MILLIS)
    const dots = this.#flights.map(({ at, from, to }) => {
      const [a, b] = [this.#places[from], this.#places[to]]
      if (!a || !b || now < at) return ''
      const way = (now - at) / FLIGHT_MILLIS
      return `M${(a.x + (b.x - a.x) * way).toFixed(1)} ${(a.y + (b.y - a.y) * way).toFixed(1)}h0`
    })
    this.#packets.setAttribute('d', dots.join(''))
    this.#isFlying = this.#flights.length > 0
    if (this.#isFlying) requestAnimationFrame(this.#fly)
  }
}
