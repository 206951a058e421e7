// What can be done to the chosen node.

import { button, fill, h, mark, setText } from './dom.js'
import { describe } from './stage.js'

const HINT =
  'to kill it, pause it, cut it off or broadcast from it. Its ring shows what the others think of it.'

const legend = () => [
  ...['alive', 'suspected', 'dead'].map((word) => h('span', {}, mark(word), word)),
  h('span', {}, h('i', { class: 'chief' }), 'leader'),
  h('span', {}, h('i', { class: 'voter' }), 'voter'),
  h('span', {}, h('i', { class: 'letter' }), 'has the last broadcast'),
]

export class NodeControls {
  name = ''
  #names = h('select', { 'aria-label': 'Node' })
  #state = h('span')
  #buttons = h('div', { class: 'actions' })
  element = h('div', { id: 'chosen', role: 'group', 'aria-label': 'Chosen node' })

  /** @param {Play} play @param {Open} choose @param {Open} turn @param {Open} open */
  constructor(play, choose, turn, open) {
    this.play = play
    this.turn = turn
    this.open = open
    this.#names.addEventListener('change', () => choose(this.#names.value))
    this.element.append(h('p', {}, this.#names, ' ', this.#state), this.#buttons)
  }

  /** @param {Frame} frame @param {string} viewpoint */
  write(frame, viewpoint) {
    const { nodes, leader } = frame
    const index = nodes.findIndex(({ name }) => name === this.name)
    const node = nodes[index]
    fill(this.#names, nodes.length, () => [
      h('option', { value: '' }, 'Choose a node'),
      ...nodes.map(({ name }) => h('option', {}, name)),
    ])
    this.name = node?.name ?? ''
    if (this.#names.value !== this.name) this.#names.value = this.name
    setText(this.#state, node ? describe(node, index === leader) : HINT)
    if (node) this.writeButtons(this.#buttons, frame, this.name, viewpoint, true)
    else fill(this.#buttons, '', legend)
  }

  /** @param {Element} root @param {Frame} frame @param {string} name @param {string} viewpoint */
  writeButtons(root, { nodes }, name, viewpoint, mayAsk = false) {
    const node = nodes.find((each) => each.name === name)
    if (!node) return fill(root, '', () => [])
    const { state, unplugged } = node
    const others = nodes.filter(({ island }) => island).map((each) => each.name)
    const moved = node.island ? others.filter((each) => each !== name) : [...others, name]
    /** @type {(text: string, wish: Wish) => HTMLElement} */
    const act = (text, wish) => button(text, () => this.play(wish))
    fill(root, [name, state, unplugged, others, viewpoint], () => [
      state === 'ended' && act('Start', { do: 'start', node: name }),
      state !== 'ended' && act('Kill', { do: 'kill', node: name }),
      state === 'running' && act('Pause', { do: 'pause', node: name }),
      state === 'paused' && act('Resume', { do: 'resume', node: name }),
      unplugged ? act('Reconnect', { do: 'plug', node: name }) : act('Cut off', { do: 'unplug', node: name }),
      others.length > 0 &&
        moved.length > 0 &&
        moved.length < nodes.length &&
        act('To the other side', { do: 'split', nodes: moved }),
      state === 'running' && act('Broadcast', { do: 'broadcast', node: name }),
      state === 'running' && act('Leave', { do: 'leave', node: name }),
      state === 'running' && name !== viewpoint && button(`See what ${name} knows`, () => this.turn(name)),
      mayAsk && viewpoint && name !== viewpoint && button(`Ask ${viewpoint} about it`, () => this.open(name)),
    ])
  }
}
