// Starts the programs of examples/node.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

const examples = fileURLToPath(new URL('../../examples/node', import.meta.url))

/** Starts an example as the node `name`. */
export function example(t, file, name, group, initialHosts = '', folder = examples, args = []) {
  const path = join(folder, file)
  const settings = {
    SEAFOAM_NAME: name,
    SEAFOAM_CLUSTER_NAME: group,
    SEAFOAM_ARBITER: 'none',
    SEAFOAM_LISTEN_PORT: '0',
    SEAFOAM_MULTICAST_ENABLED: 'false',
    SEAFOAM_INITIAL_HOSTS: initialHosts,
    SEAFOAM_LOG_LEVEL: 'off',
  }
  const child = spawn(process.execPath, [path, ...args], { env: { ...process.env, ...settings, PORT: '0' } })
  t.after(() => child.kill('SIGKILL'))
  let errors = ''
  child.stderr.setEncoding('utf8').on('data', (text) => {
    errors += text
  })
  const lines = createInterface(child.stdout)
  return { lines, exit: once(child, 'exit'), stop: (signal) => child.kill(signal), errors: () => errors }
}

/** Copies the examples to a folder in which they find the packages that are installed for these tests. */
export function withPackages(t) {
  const top = mkdtempSync(join(tmpdir(), 'seafoam-examples-'))
  t.after(() => rmSync(top, { recursive: true }))
  const folder = join(top, 'examples', 'node')
  cpSync(examples, folder, { recursive: true, filter: (path) => !path.endsWith('node_modules') })
  const node = fileURLToPath(new URL('..', import.meta.url))
  symlinkSync(node, join(top, 'node'))
  cpSync(join(node, '..', 'package.json'), join(top, 'package.json'))
  symlinkSync(join(node, 'node_modules'), join(top, 'node_modules'))
  return folder
}
