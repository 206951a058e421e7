// The packages as users get them: packed, installed without a network into an empty project, used.

import assert from 'node:assert/strict'
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { SLOW, slow } from './helpers.mjs'
import {
  addon,
  at,
  emptyProject,
  here,
  packed,
  root,
  run,
  succeed,
  usePackages,
  version,
} from './packages.mjs'

if (SLOW) usePackages()

/** A project that has these packages installed, and nothing else. */
async function project(name, ...tarballs) {
  const folder = emptyProject(name)
  // A cache of its own, which is empty: whatever is not in the folder cannot be had.
  const flags = ['--offline', '--cache', at('cache'), '--no-audit', '--no-fund', '--loglevel=error']
  await succeed(folder, 'npm', 'install', ...flags, ...tarballs.map((name) => at(name)))
  return folder
}

// Only `make wheels` adds the notices. Packages without them cannot be published.
const isComplete = Boolean(process.env.PACKAGES_DIR)

/** Checks the notices of an installed package, and returns the names of its other files. */
function contents(folder) {
  const names = readdirSync(folder).sort()
  assert.equal(names.includes('NOTICE') && names.includes('seafoam.cdx.json'), isComplete)
  assert.equal(!JSON.parse(readFileSync(join(folder, 'package.json'))).private, isComplete)
  return names.filter((name) => !/^NOTICE|\.cdx\.json$/.test(name))
}

slow('a project with both packages: import, require, types', async (t) => {
  const consumer = await project('both', packed.addon, packed.main)
  cpSync(join(root, 'test', 'consumer'), consumer, { recursive: true })

  await t.test('the packages have what they should, and nothing else', () => {
    const main = join(consumer, 'node_modules', 'seafoam')
    assert.deepEqual(contents(main), [
      ...['LICENSE', 'README.md', 'bin', 'caches.d.ts', 'caches.js', 'express-rate-limit.d.ts'],
      ...['express-rate-limit.js', 'index.d.mts', 'index.d.ts', 'index.js', 'index.mjs', 'keyv.d.ts'],
      ...['keyv.js', 'lib', 'native.js', 'nestjs-throttler.d.ts', 'nestjs-throttler.js', 'package.json'],
      ...['socket.io.d.ts', 'socket.io.js', 'types'],
    ])
    const binary = join(consumer, 'node_modules', '@seafoam', here)
    assert.deepEqual(contents(binary), ['LICENSE', 'README.md', 'package.json', 'seafoam', addon])
    const [os, cpu, abi] = here.split('-')
    const { libc, files, private: _, ...fields } = JSON.parse(readFileSync(join(binary, 'package.json')))
    assert.deepEqual(fields, {
      name: `@seafoam/${here}`,
      version,
      license: 'Apache-2.0',
      engines: { node: '>=26' },
      repository: JSON.parse(readFileSync(join(root, 'package.json'))).repository,
      description: `The addon of seafoam for ${here}`,
      os: [os],
      cpu: [cpu],
      main: addon,
    })
    assert.deepEqual(files.slice(0, 2), [addon, 'seafoam'])
    assert.deepEqual(libc, { gnu: ['glibc'], musl: ['musl'] }[abi])
    const whole = JSON.parse(readFileSync(join(main, 'package.json')))
    assert.deepEqual(whole.optionalDependencies, { [`@seafoam/${here}`]: version })
    assert.deepEqual(
      [whole.scripts, whole.devDependencies, whole.dependencies],
      [undefined, undefined, undefined],
    )
    assert.doesNotMatch(readFileSync(join(main, 'README.md'), 'utf8'), /<!--/)
  })

  await t.test('two nodes meet, by import and by require', async () => {
    const imported = await run(consumer, process.execPath, 'meet.mjs')
    assert.deepEqual(imported, { code: 0, said: 'ada says hello\none package\n' })
    const required = await run(consumer, process.execPath, 'meet.cjs')
    assert.deepEqual(required, { code: 0, said: 'ada says hello\n' })
  })

  await t.test('only the adapter needs Socket.IO', async () => {
    await succeed(consumer, process.execPath, '-e', "require('seafoam/caches'); require('seafoam/socket.io')")
    const adapter = "require('seafoam/socket.io').createAdapter()"
    const { code, said } = await run(consumer, process.execPath, '-e', adapter)
    assert.equal(code, 1)
    assert.match(said, /Cannot find module 'socket.io-adapter'/)
  })

  await t.test('npx runs the command, and ends with its exit code', async () => {
    const answered = await run(consumer, 'npx', 'seafoam', '--version')
    assert.deepEqual(answered, { code: 0, said: `seafoam ${version}\n` })
    assert.equal((await run(consumer, 'npx', 'seafoam', 'no-such-command')).code, 2)
  })

  await t.test('programs in TypeScript compile with strict rules', async () => {
    const modules = join(root, 'node_modules')
    for (const name of ['@types', 'socket.io', 'socket.io-adapter']) {
      symlinkSync(join(modules, name), join(consumer, 'node_modules', name))
    }
    cpSync(join(root, 'test', 'types'), join(consumer, 'types'), { recursive: true })
    const tsc = join(modules, 'typescript', 'bin', 'tsc')
    const right = await run(consumer, process.execPath, tsc, '-p', 'types')
    assert.deepEqual(right, { code: 0, said: '' })
    const wrong = "import { Cluster } from 'seafoam'\nconst port: string = Cluster\n"
    writeFileSync(join(consumer, 'types', 'wrong.mts'), wrong)
    const { code, said } = await run(consumer, process.execPath, tsc, '-p', 'types')
    assert.notEqual(code, 0)
    assert.match(said, /wrong\.mts.*TS2322/)
  })
})

slow('without the package of the platform, import and require fail with a hint', async () => {
  const consumer = await project('main-alone', packed.main)
  const advice = `there is no addon for ${here}. Both the package @seafoam/${here}@${version} and the file `
  for (const program of ["require('seafoam')", "import('seafoam')"]) {
    const { code, said } = await run(consumer, process.execPath, '-e', program)
    assert.equal(code, 1)
    assert.ok(said.includes(advice), said)
    assert.match(said, /--omit=optional.*npm --prefix node run build/)
  }
})
