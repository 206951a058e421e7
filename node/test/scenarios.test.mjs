// The scenarios that every language plays (testing/scenarios/README.md): the same events everywhere.

import assert from 'node:assert/strict'
import { describe, it, test } from 'node:test'

import { setLogLevel } from 'seafoam'

import { list, normalised, Run } from './scenario.mjs'

for (const name of Object.keys(process.env)) if (name.startsWith('SEAFOAM_')) delete process.env[name]
setLogLevel('off')

test('the list has the format that this reader knows', () => {
  assert.equal(list.format, 2)
  const names = [...list.scenarios, ...list.controls].map(({ name }) => name)
  assert.equal(new Set(names).size, names.length)
})

const hasLease = ({ config }) => config?.leader_lease_millis !== undefined
const play = (scenario) => it(scenario.name, () => new Run(scenario).all())

// Most of a story is waiting, so they run side by side.
describe('stories', { concurrency: 16 }, () => {
  list.scenarios.filter((scenario) => !hasLease(scenario)).forEach(play)
  for (const scenario of list.controls) {
    it(`the control ${scenario.name} fails at once`, async () => {
      await assert.rejects(new Run(scenario).all(), (error) => {
        assert.equal(error.name, 'AssertionError')
        assert.doesNotMatch(error.message, /did not come/)
        return true
      })
    })
  }
})

// All nodes share one runtime, so the floods and long messages of the other stories would delay renewals.
describe('stories with a lease', { concurrency: 16 }, () => list.scenarios.filter(hasLease).forEach(play))

describe('normalisation', () => {
  for (const { what, lines, gives } of list.normalisation) {
    it(what, () => assert.deepEqual(normalised(lines), gives))
  }
})
