// What can be done to the chosen node.

import { button, fill, h, mark, setText } from './dom.js'
import { describe } from './stage.js'

export class NodeControls {
  name = ''
  #title = h('b')
  #state = h('span')
  #buttons = h('div', { class: 'actions' })
  element = h('div', { id: 'chosen', role: 'group', 'aria-label': 'Chosen node' })

  /** @param {Play} play @param {(name: string) => void} turn @param {Open} open */
  constructor(play, turn, open) {
    this.play = play
    this.turn = turn
    this.open = open
    this.element.append(h('p', {}, this.#title, ' ', this.#state), this.#buttons)
  }

  /** @param {string} name */
  show(name) {
    this.name = name === this.name ? '' : name
  }

  /** @param {Frame} frame @param {string} viewpoint */
  write(frame, viewpoint) {
    const { nodes, leader } = frame
    const index = nodes.findIndex(({ name }) => name === this.name)
    const node = nodes[index]
    if (!node) {
      this.name = ''
      setText(this.#title, 'Click a node')
      setText(
        this.#state,
        'to kill it, pause it, cut it off or broadcast from it. Its ring shows what the others think of it.',
      )
      fill(this.#buttons, '', () => [
        ...['alive', 'suspected', 'dead'].map((word) => h('span', {}, mark(word), word)),
        h('span', {}, h('i', { class: 'chief' }), 'leader'),
        h('span', {}, h('i', { class: 'voter' }), 'voter'),
        h('span', {}, h('i', { class: 'letter' }), 'has the last broadcast'),
      ])
      return
    }
    setText(this.#title, node.name)
    setText(this.#state, describe(node, index === leader))
    const { name, state, unplugged } = node
    const isSplit = nodes.some(({ island }) => island)
    const others = nodes.filter(({ island }) => island).map((each) => each.name)
    const moved = node.island ? others.filter((each) => each !== name) : [...others, name]
    /** @type {(text: string, wish: Wish) => HTMLElement} */
    const act = (text, wish) => button(text, () => this.play(wish))
    fill(this.#buttons, [name, state, unplugged, others, viewpoint], () => [
      state === 'ended' && act('Start', { do: 'start', node: name }),
      state !== 'ended' && act('Kill', { do: 'kill', node: name }),
      state === 'running' && act('Pause', { do: 'pause', node: name }),
      state === 'paused' && act('Resume', { do: 'resume', node: name }),
      unplugged ? act('Reconnect', { do: 'plug', node: name }) : act('Cut off', { do: 'unplug', node: name }),
      isSplit &&
        moved.length > 0 &&
        moved.length < nodes.length &&
        act('To the other side', { do: 'split', nodes: moved }),
      state === 'running' && act('Broadcast', { do: 'broadcast', node: name }),
      state === 'running' && act('Leave', { do: 'leave', node: name }),
      state === 'running' && name !== viewpoint && button(`See what ${name} knows`, () => this.turn(name)),
      viewpoint && name !== viewpoint && button(`Ask ${viewpoint} about it`, () => this.open(name)),
    ])
  }
}
