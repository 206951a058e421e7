import { writeSync } from 'node:fs'

export const now = () => process.hrtime.bigint() // CLOCK_MONOTONIC

/** Prints a line synchronously, so that it arrives even if the event loop blocks afterwards. */
export const say = (line) => writeSync(1, `${line}\n`)

// Nanoseconds stay within the numbers that JSON can carry exactly for a hundred days of uptime.
const plain = (_, value) => (typeof value === 'bigint' ? Number(value) : value)

export const report = (event, fields) => say(JSON.stringify({ event, ...fields }, plain))
