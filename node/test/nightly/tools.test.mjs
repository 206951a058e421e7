// The package with the newest npm, in Jest and in Bun.

import assert from 'node:assert/strict'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'

import { addon, at, emptyProject, packed, projectWith, root, succeed, usePackages } from '../packages.mjs'

usePackages()

/** Returns the URL of a repository like this one, whose `prepare` script copies the addon instead of compiling it. */
async function repository() {
  const folder = at('repository')
  const isSource = (path) => !/node_modules$|\.node$/.test(path)
  cpSync(root, join(folder, 'node'), { recursive: true, filter: isSource })
  const copy = `require('fs').copyFileSync(${JSON.stringify(join(root, addon))}, 'node/${addon}')`
  writeFileSync(join(folder, 'prepare.js'), copy)
  const top = JSON.parse(readFileSync(join(root, '..', 'package.json')))
  writeFileSync(
    join(folder, 'package.json'),
    JSON.stringify({ ...top, scripts: { prepare: 'node prepare.js' } }),
  )
  const git = (...words) =>
    succeed(folder, 'git', '-c', 'user.name=test', '-c', 'user.email=test@example.com', ...words)
  await git('init')
  await git('add', '.')
  await git('commit', '--message', 'Add the sources')
  return `git+${pathToFileURL(folder)}`
}

test('the newest npm', async (t) => {
  const tools = emptyProject('tools')
  // It needs a recent Node, which the registry has for Linux.
  const recent = process.platform === 'linux' ? [`node-linux-${process.arch}`] : []
  await succeed(tools, 'npm', 'install', '--no-audit', '--no-fund', 'npm@latest', ...recent)
  const node = recent.length > 0 ? join(tools, 'node_modules', ...recent, 'bin', 'node') : process.execPath
  const cli = join(tools, 'node_modules', 'npm', 'bin', 'npm-cli.js')
  const npm = (project, ...words) => succeed(project, node, cli, ...words)
  const use = async (project) => {
    cpSync(join(root, 'test', 'consumer'), project, { recursive: true })
    assert.equal(await succeed(project, node, 'meet.mjs'), 'ada says hello\none package\n')
    await succeed(
      project,
      process.execPath,
      '-e',
      "require('seafoam/caches'); require.resolve('seafoam/socket.io')",
    )
  }

  await t.test('installs the packed packages', async () => {
    const project = emptyProject('packed')
    await npm(project, 'install', '--no-audit', at(packed.main), at(packed.addon))
    await use(project)
  })

  await t.test('installs from a git URL as the manual says, and again from the lock file', async () => {
    const project = emptyProject('git')
    const manual = readFileSync(join(root, '..', 'docs/reference/node.md'), 'utf8')
    const [, setting] = manual.match(/^npm (config set \S+ allow-git=\w+)/m)
    await npm(project, ...setting.split(' '))
    await npm(project, 'install', '--no-audit', await repository())
    await use(project)
    rmSync(join(project, 'node_modules'), { recursive: true })
    await npm(project, 'ci', '--no-audit')
    await use(project)
  })
})

const JEST_TEST = `const { Cluster } = require('seafoam')
test('a node', async () => {
  const cluster = await Cluster.start({ listenPort: 0, multicastEnabled: false, logLevel: 'off', tags: { a: 'b' } })
  cluster.on('status', () => {})
  cluster.broadcast(Buffer.from('hello'))
  cluster.group('chat').serve({})
  if (!process.argv.includes('--env=node')) await cluster.close()
})`

test('Jest reports the handle of an open cluster, and none after close', async () => {
  const project = await projectWith('jest', 'jest@30', 'jest-environment-jsdom@30')
  writeFileSync(join(project, 'node.test.js'), JEST_TEST)
  const jest = (...words) => succeed(project, 'npx', 'jest', '--detectOpenHandles', '--forceExit', ...words)
  assert.doesNotMatch(await jest(), /open handle/)
  assert.doesNotMatch(await jest('--env=jsdom'), /open handle/)
  assert.match(await jest('--env=node'), /open handle/)
})

const PRINT_NAME = `async function printName() {
  const cluster = await require('seafoam').Cluster.start({ listenPort: 0, multicastEnabled: false })
  console.log('cluster:', cluster.get('clusterName'))
  await cluster.close()
}
`

test('the variables that a Jest test sets apply', async () => {
  const project = await projectWith('jest-variables', 'jest@30')
  const code = `${PRINT_NAME}process.env.SEAFOAM_CLUSTER_NAME = 'shop'; test('name', printName)`
  writeFileSync(join(project, 'name.test.js'), code)
  assert.match(await succeed(project, 'npx', 'jest'), /cluster: shop/)
})

test("the variables of Bun's .env apply", async () => {
  // The package `bun` only copies the executable from this one.
  const bun = `@oven/bun-${process.platform}-${process.arch.replace('arm64', 'aarch64')}`
  const project = await projectWith('bun', `${bun}@1`)
  writeFileSync(join(project, 'name.js'), `${PRINT_NAME}printName()`)
  writeFileSync(join(project, '.env'), 'SEAFOAM_CLUSTER_NAME=shop\n')
  const output = await succeed(project, join(project, 'node_modules', bun, 'bin', 'bun'), 'name.js')
  assert.match(output, /cluster: shop/)
})
