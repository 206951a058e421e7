// Packs the packages into a temporary folder, for tests that install them.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before } from 'node:test'
import { fileURLToPath } from 'node:url'

const require = createRequire(import.meta.url)

export const { version } = require('../package.json')
export const root = fileURLToPath(new URL('..', import.meta.url))
export const here = require('../lib/platform.js').platform()
export const addon = `seafoam.${here}.node`
export const packed = { main: `seafoam-${version}.tgz`, addon: `seafoam-${here}-${version}.tgz` }
/** What stands for the program, unless packages were made before. */
const PROGRAM = `#!/bin/sh\n[ "$*" = --version ] || exit 2\necho seafoam ${version}\n`

let folder
export const at = (...names) => join(folder, ...names)

/** Runs a command; resolves with how it ended and all that it said. */
export async function run(cwd, command, ...args) {
  const child = spawn(command, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'], timeout: 240_000 })
  let said = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      said += text
    })
  }
  const [code] = await once(child, 'close')
  return { code, said }
}

/** Runs a command that must succeed, and returns its output. */
export async function succeed(...words) {
  const { code, said } = await run(...words)
  assert.equal(code, 0, said)
  return said
}

export function emptyProject(name) {
  mkdirSync(at(name))
  writeFileSync(at(name, 'package.json'), '{ "private": true }\n')
  return at(name)
}

/** Makes the packages before the tests of a file, and removes them afterwards. */
export function usePackages() {
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'seafoam-package-'))
    const made = process.env.PACKAGES_DIR // those that `make wheels` made, else packed here
    if (made) {
      for (const name of Object.values(packed)) cpSync(join(made, name), at(name))
      return
    }
    writeFileSync(at('program'), PROGRAM)
    const given = ['--addon', `${here}=${join(root, addon)}`, '--program', `${here}=${at('program')}`]
    await succeed(root, process.execPath, join(root, 'scripts', 'pack.mjs'), '--out', folder, ...given)
  })
  after(() => rmSync(folder, { recursive: true }))
}

/** Returns a new project with both packages, and with others from the registry. */
export async function projectWith(name, ...others) {
  const project = emptyProject(name)
  const own = Object.values(packed).map((file) => at(file))
  await succeed(project, 'npm', 'install', '--no-audit', '--no-fund', '--loglevel=error', ...own, ...others)
  return project
}
