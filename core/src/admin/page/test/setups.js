// Real applications and a PostgreSQL server, each for one test.

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePort } from '../../../../../node/test/ports.mjs'
import { onPath } from './endpoint.js'
import { OWN_ENV, PROGRAM, until } from './nodes.js'

/** @typedef {import('node:test').TestContext} Test */

const APPLICATION = fileURLToPath(new URL('application.py', import.meta.url))
const PYTHONPATH = fileURLToPath(new URL('../../../../../py/python', import.meta.url))
const DEBIAN = '/usr/lib/postgresql'
const NOBODY = 65_534

const packaged = existsSync(DEBIAN) ? readdirSync(DEBIAN).map((it) => join(DEBIAN, it, 'bin', 'initdb')) : []
/** The path of `initdb`, or undefined. */
export const initdb = packaged.find(existsSync) ?? onPath(['initdb'])

/** Returns a directory, and a list of processes. Both are removed after the test. @param {Test} t */
function scratch(t) {
  const directory = mkdtempSync(join(tmpdir(), 'seafoam-page-'))
  /** @type {(() => Promise<unknown>)[]} */
  const stops = []
  t.after(async () => {
    await Promise.all(stops.map((stop) => stop()))
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })
  /** @type {(child: import('node:child_process').ChildProcess, signal: NodeJS.Signals) => () => Promise<unknown>} */
  const own = (child, signal) => {
    const exited = new Promise((resolve) => child.on('exit', resolve))
    const stop = () => {
      child.kill(signal)
      return exited
    }
    stops.push(stop)
    return stop
  }
  return { directory, own }
}

/** Starts PostgreSQL, and returns its URL and a function that stops it. @param {Test} t */
export async function startPostgres(t) {
  const { directory, own } = scratch(t)
  // PostgreSQL does not run as root.
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {}
  if (user.uid) chownSync(directory, NOBODY, NOBODY)
  const [port, data, bin] = [`${await freePort()}`, join(directory, 'data'), dirname(initdb ?? '')]
  const options = { ...user, cwd: directory, stdio: /** @type {const} */ ('ignore') }
  execFileSync(join(bin, 'initdb'), ['-D', data, '-U', 'shop', '-A', 'trust', '--no-sync'], options)
  const server = spawn(
    join(bin, 'postgres'),
    ['-D', data, '-k', directory, '-h', '127.0.0.1', '-p', port],
    options,
  )
  const stop = own(server, 'SIGQUIT')
  await until(() => execFileSync(join(bin, 'pg_isready'), ['-h', '127.0.0.1', '-p', port]))
  return { url: `postgres://shop@127.0.0.1:${port}/postgres?sslmode=disable`, stop }
}

/**
 * Returns a function that starts a member of a new cluster: an application that does these kinds of work, or
 * an agent if there are none.
 * @param {Test} t @param {Record<string, string>} common variables of all members
 */
export function newCluster(t, common = {}) {
  const { directory, own } = scratch(t)
  /** @type {string[]} */
  const seeds = []
  /** @param {string} name @param {string[]} kinds @param {Record<string, string>} variables */
  return async (name, kinds = [], variables = {}) => {
    const env = {
      ...OWN_ENV,
      PYTHONPATH,
      SEAFOAM_NAME: name,
      SEAFOAM_CLUSTER_NAME: basename(directory),
      SEAFOAM_STORE_DIR: directory,
      SEAFOAM_ARBITER: 'none',
      SEAFOAM_LISTEN_IP: '127.0.0.1',
      SEAFOAM_MULTICAST_ENABLED: 'false',
      SEAFOAM_LISTEN_PORT: `${await freePort()}`,
      SEAFOAM_ADMIN_ADDRESS: `127.0.0.1:${await freePort()}`,
      ...(seeds.length && { SEAFOAM_INITIAL_HOSTS: seeds.join() }),
      ...common,
      ...variables,
    }
    seeds.push(`127.0.0.1:${env.SEAFOAM_LISTEN_PORT}`)
    const [program, words] = kinds.length ? ['python3', [APPLICATION, ...kinds]] : [PROGRAM, ['agent']]
    const child = spawn(program, words, { env, stdio: 'ignore' })
    const kill = own(child, 'SIGKILL')
    const url = `http://${env.SEAFOAM_ADMIN_ADDRESS}/`
    await until(() => fetch(`${url}healthz`))
    /** Runs the command for this member, and returns its output, also if its verdict is bad. @param {string[]} words */
    const command = (...words) =>
      spawnSync(PROGRAM, [...words, '--admin', env.SEAFOAM_ADMIN_ADDRESS], {
        env,
        encoding: 'utf8',
      }).stdout.trim()
    return { url, child, kill, command, variables: env }
  }
}
