// The endpoint that the browser tests use: the mock, or with SEAFOAM_PAGE=nodes a cluster of real nodes.

import { spawn } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { startNodes } from './nodes.js'

const MOCK = fileURLToPath(new URL('mock.py', import.meta.url))
const { env } = process

/** The path of Chromium, or undefined. SEAFOAM_CHROMIUM names one that is not on the PATH. */
export const chromium = env.SEAFOAM_CHROMIUM ?? onPath(['chromium', 'chromium-browser', 'google-chrome'])

/** Options with which Chromium contacts nobody by itself. */
export const QUIET = ['gpu', 'quic', 'background-networking', 'component-update', 'sync'].map(
  (name) => `--disable-${name}`,
)

/** @type {(names: string[]) => string | undefined} */
export function onPath(names) {
  const files = names.flatMap((name) => (env.PATH ?? '').split(delimiter).map((folder) => join(folder, name)))
  return files.find((file) => {
    try {
      accessSync(file, constants.X_OK)
      return true
    } catch {
      return false
    }
  })
}

/**
 * Starts the mock, and returns its address and a function that ends it.
 * @type {(...options: string[]) => Promise<{ url: string, stop: () => void }>}
 */
export async function startMock(...options) {
  const child = spawn('python3', [MOCK, '--port', '0', ...options], { stdio: ['ignore', 'pipe', 'inherit'] })
  for await (const url of createInterface(child.stdout)) return { url, stop: () => child.kill() }
  throw new Error('The mock has ended')
}

/**
 * A cluster with at least three members, one of which can be killed.
 * @typedef {{ url: string, token: string, victim: string, kill: () => Promise<unknown>, stop: () => void }} Endpoint
 */

/** @type {() => Promise<Endpoint>} */
export async function startEndpoint() {
  if (env.SEAFOAM_PAGE === 'nodes') return startNodes()
  const mock = await startMock('--members', '12', '--token', 'sesame')
  const kill = () => fetch(`${mock.url}mock/kill?name=worker-1`, { method: 'POST' })
  return { ...mock, token: 'sesame', victim: 'worker-1', kill }
}
