// The lines of the timeline, in the order in which they happened.

import { HANDOVER_MILLIS } from './words.js'

/** Members with the same change within this time share a line. */
const TOGETHER_MILLIS = 3000
const MOST_ENTRIES = 400

let lastId = 0

export class History {
  /** Oldest first. Each change replaces the list, and the entry that it concerns. @type {Entry[]} */
  entries = []

  /** @param {Entry['kind']} kind */
  last(kind) {
    return this.entries.findLast((entry) => entry.kind === kind)
  }

  /** @param {Words | null} words @param {Entry['kind']} kind @param {number} at */
  add(words, kind, at, isLate = false) {
    if (!words) return
    const { entries } = this
    const index = entries.findLastIndex(
      (each) =>
        each.text === words.text && each.isLate === isLate && Math.abs(at - each.at) < TOGETHER_MILLIS,
    )
    const same = kind === 'status' && entries[index]
    const place = entries.findLastIndex((each) => each.at <= at) + 1
    this.entries = same
      ? entries.with(index, { ...same, names: [...new Set([...same.names, ...words.names])] })
      : entries.toSpliced(place, 0, { ...words, id: ++lastId, at, isLate, kind })
    if (this.entries.length <= MOST_ENTRIES) return
    // A flood of messages does not push out what happened to members.
    const message = this.entries.slice(0, MOST_ENTRIES / 2).findIndex(({ payload }) => payload !== undefined)
    this.entries.splice(Math.max(0, message), 1)
  }

  /** Removes the lines about a missing leader that were only a handover. @param {number} at @param {string} [text] of one scope */
  endVacancy(at, text) {
    const isVacancy = (/** @type {Entry} */ each) =>
      text ? each.text === text : each.kind === 'leader' && !each.names.length
    this.entries = this.entries.filter((each) => !isVacancy(each) || at - each.at >= HANDOVER_MILLIS)
  }
}
