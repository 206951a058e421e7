// What was done to the cluster, and how long it took to notice.

import { fill, h } from './dom.js'
import { count, list, time } from './words.js'

/** A broadcast that takes less time arrives everywhere between two frames. */
const VISIBLE_MILLIS = 100

/** @type {(deed: Deed) => string} */
function sentence(deed) {
  switch (deed.do) {
    case 'begin':
      return 'All nodes start'
    case 'elected':
      return `${deed.node} is elected`
    case 'kill':
      return `${deed.node} is killed`
    case 'start':
      return `${deed.node} starts again`
    case 'pause':
      return `${deed.node} is paused`
    case 'resume':
      return `${deed.node} resumes`
    case 'unplug':
      return `${deed.node} is cut off`
    case 'plug':
      return `${deed.node} is connected again`
    case 'leave':
      return `${deed.node} leaves`
    case 'broadcast':
      return `${deed.node} broadcasts "${deed.spread?.text}"`
    case 'split':
      return `The network splits: ${list(deed.nodes)} on one side`
    case 'heal':
      return 'The network heals'
    case 'loss':
      return `${deed.percent} % of packets are lost`
    case 'latency':
      return `Packets take ${deed.millis} ms`
  }
}

/** @type {(millis: number) => string} */
const seconds = (millis) => `${(millis / 1000).toFixed(2)} s`

/** Returns what followed, with the times. @type {(deed: Deed, nodes: number) => string} */
export function results(deed, nodes) {
  if (deed.spread) {
    const { reached, last } = deed.spread
    const share = `received by ${reached.length} of ${count(nodes - 1, 'other node')}`
    if (!reached.length) return share
    const isTooFast = reached.length === nodes - 1 && last < VISIBLE_MILLIS
    return `${share} within ${seconds(last)}${isTooFast ? '. Raise the latency to watch it spread.' : ''}`
  }
  if (deed.do === 'elected')
    return deed.without === null ? '' : `after ${seconds(deed.without)} without a leader`
  const { suspected, dead, known } = deed
  const isDeath = suspected !== null || dead !== null
  return [
    suspected !== null && `suspected after ${seconds(suspected)}`,
    dead !== null && `dead after ${seconds(dead)}`,
    known !== null &&
      (isDeath ? `known to all after ${seconds(known)}` : `all agree after ${seconds(known)}`),
  ]
    .filter(Boolean)
    .join(', ')
}

/** Writes the story, newest first. @param {HTMLElement} root @param {Frame} frame */
export function writeStory(root, { deeds, wall, now, nodes }) {
  fill(root, [deeds, nodes.length], () =>
    deeds.map((deed) =>
      h(
        'li',
        {},
        h('time', {}, time.text(wall - now + deed.at)),
        h('span', {}, sentence(deed), h('small', {}, results(deed, nodes.length))),
      ),
    ),
  )
}
