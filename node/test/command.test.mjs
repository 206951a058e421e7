// The script that starts the command `seafoam`, with a stand-in for the program.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

import { packageOf } from '../lib/addon.js'
import { platform } from '../lib/platform.js'

const SCRIPT = fileURLToPath(new URL('../bin/seafoam.js', import.meta.url))
const PROGRAM = `#!${process.execPath}\nconsole.log('started'); setTimeout(console.log, 20_000, 'survived')\n`

/** Installs a program in the package of this platform, and returns the environment that finds it. */
function install(t, program) {
  const packages = mkdtempSync(join(tmpdir(), 'seafoam-'))
  t.after(() => rmSync(packages, { recursive: true }))
  const directory = join(packages, packageOf(platform()))
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'package.json'), '{}')
  writeFileSync(join(directory, 'seafoam'), program, { mode: 0o755 })
  return { NODE_PATH: packages }
}

for (const signal of ['SIGINT', 'SIGKILL']) {
  test(`${signal} from a supervisor ends the command`, { skip: process.platform === 'win32' }, async (t) => {
    const script = spawn(process.execPath, [SCRIPT], { env: install(t, PROGRAM), detached: true })
    let output = ''
    script.stdout.on('data', (data) => {
      output += data
      script.kill(signal)
    })
    await once(script, 'close')
    assert.equal(output, 'started\n')
  })
}

for (const signal of ['SIGTERM', 'SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']) {
  test(`the command receives ${signal}`, { skip: process.platform === 'win32' }, async (t) => {
    const handler = `process.on('${signal}', () => process.exit(7))`
    const program = PROGRAM.replace('\n', `\n${handler}\n`)
    const script = spawn(process.execPath, [SCRIPT], { env: install(t, program), detached: true })
    await once(script.stdout, 'data')
    script.kill(signal)
    assert.deepEqual(await once(script, 'close'), [7, null])
  })
}
