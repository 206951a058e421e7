// A cluster of three real nodes, for the tests in a browser.

import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

import { freePort } from '../../../../../node/test/ports.mjs'

const { env } = process
const TARGET = env.CARGO_TARGET_DIR ?? fileURLToPath(new URL('../../../../../target', import.meta.url))
/** The command `seafoam`. */
export const PROGRAM = join(TARGET, 'debug', 'seafoam')
const TOKEN = 'a token of the tests'.replaceAll(' ', '-')
const START_MILLIS = 60_000

/** The environment without the machine's own configuration. */
export const OWN_ENV = Object.fromEntries(
  Object.entries(env).filter(([name]) => !name.startsWith('SEAFOAM_')),
)

/** Repeats a check until it no longer throws. After the time limit, its error is thrown. @param {() => unknown} check */
export async function until(check) {
  const deadline = Date.now() + START_MILLIS
  for (;;) {
    try {
      return await check()
    } catch (error) {
      if (Date.now() > deadline) throw error
    }
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}

/**
 * Starts three nodes that elect a leader. The page is that of the first, and the last can be killed.
 * With a key, they have the settings for production instead of a token file.
 * @type {(key?: string) => Promise<import('./endpoint.js').Endpoint>}
 */
export async function startNodes(key) {
  const folder = mkdtempSync(join(tmpdir(), 'seafoam-page-'))
  const file = join(folder, 'token')
  writeFileSync(file, TOKEN, { mode: 0o600 })
  const names = ['north', 'south', 'west']
  const [admin, ...ports] = await Promise.all([freePort(), freePort(), freePort(), freePort()])
  const voters = names.map((name, index) => `${name}=127.0.0.1:${ports[index]}`).join()
  const nodes = names.map((name, index) => {
    const address = index ? `unix:${join(folder, name)}` : `127.0.0.1:${admin}`
    const options = {
      name,
      'cluster-name': `page-${admin}`,
      'listen-port': ports[index],
      'multicast-enabled': false,
      lighthouses: voters,
      'admin-address': address,
      ...(key ? { keys: key } : index === 0 && { 'admin-token-file': file }),
    }
    const words = Object.entries(options).map(([key, value]) => `--${key}=${value}`)
    return spawn(PROGRAM, ['agent', ...words], { env: OWN_ENV, stdio: 'ignore' })
  })
  const stop = () => {
    for (const node of nodes) node.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true })
  }
  const url = `http://127.0.0.1:${admin}/`
  const deadline = Date.now() + START_MILLIS
  const isReady = () =>
    fetch(`${url}readyz?members=3&quorum=true`).then(
      ({ ok }) => ok,
      () => false,
    )
  while (!(await isReady())) {
    if (nodes.some(({ exitCode }) => exitCode !== null) || Date.now() > deadline) {
      stop()
      throw new Error(`${PROGRAM} did not start a cluster: build it with cargo build -p seafoam-cli`)
    }
    await new Promise((resolve) => setTimeout(resolve, 20))
  }
  const kill = async () => nodes[2]?.kill('SIGKILL')
  return { url, token: TOKEN, victim: 'west', kill, stop }
}
