// The stores with Keyv's own adapter tests, and in Express. express-rate-limit publishes no tests.
// The release check runs the oldest and the current versions, which are pinned.

import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import '../helpers.mjs' // gives the programs a temporary store
import { projectWith, root, succeed, usePackages } from '../packages.mjs'

const TOOLS = ['@keyv/test-suite@2.1.2', 'vitest@5.1.2', '@types/node@26']
const VERSIONS = {
  oldest: ['keyv@5.6.0', 'express@4.22.3', 'express-rate-limit@8.0.1'],
  current: ['keyv@6.3.0', 'express@5.3.0', 'express-rate-limit@8.7.6'],
  newest: ['keyv@latest', 'express@latest', 'express-rate-limit@latest'],
}

usePackages()

for (const [age, packages] of Object.entries(VERSIONS))
  test(`the stores work with the ${age} Keyv and express-rate-limit`, async (t) => {
    const project = await projectWith(age, '--ignore-scripts', '--legacy-peer-deps', ...TOOLS, ...packages)
    cpSync(new URL('adapters', import.meta.url), project, { recursive: true })
    // The suite is for Keyv 5. In version 6, `deleteMany` returns an array.
    const filter = age === 'oldest' ? [] : ['-t', '^(?!.*deleteMany.*resolves to false)']
    const output = await succeed(
      project,
      'npx',
      'vitest',
      'run',
      '--no-color',
      '--testTimeout=20000',
      ...filter,
    )
    t.diagnostic(/Tests .*/.exec(output)[0])
    assert.match(output, /Tests +\d\d passed/)
    const strict = ['--noEmit', '--strict', '--skipLibCheck', '--module', 'nodenext']
    await succeed(project, join(root, 'node_modules', '.bin', 'tsc'), ...strict, 'types.mts')
  })
