// Compiles the addon and the command when npm installs the repository, by a git URL or as a directory. npm runs
// this as the `prepare` script of the package in the root, and then packs the files that it lists. Yarn 2 and
// later run only `prepack`. `npm pack` runs both, and the second run compiles nothing.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = new URL('..', import.meta.url)

/**
 * Returns why a program cannot be used, or null if it is there and recent enough.
 *
 * @param {string} program
 * @param {string} oldest
 * @returns {string | null}
 */
function problem(program, oldest) {
  const { error, status, stdout, stderr } = spawnSync(program, ['--version'], { cwd: root, encoding: 'utf8' })
  if (error) return `${program} is not installed`
  if (status !== 0) return `${program} does not run: ${stderr.trim()}`
  const [found] = stdout.match(/\d+\.\d+/) ?? ['0.0']
  const [major, minor] = found.split('.').map(Number)
  const [oldestMajor, oldestMinor] = oldest.split('.').map(Number)
  const recent = major > oldestMajor || (major === oldestMajor && minor >= oldestMinor)
  return recent ? null : `${program} has version ${found}`
}

const [, oldest] = readFileSync(new URL('Cargo.toml', root), 'utf8').match(/^rust-version = "(.+)"$/m)
const found = problem('cargo', oldest)
if (found) {
  console.error(`seafoam: ${found}. Installing seafoam from source compiles it, which needs Rust ${oldest}`)
  console.error('or later and a C compiler. Get Rust from your system or from https://rustup.rs, then try again.')
  process.exit(1)
}
const build = fileURLToPath(new URL('node/scripts/build.mjs', root))
const options = ['--release', '--without-bench', '--with-command']
const { status } = spawnSync(process.execPath, [build, ...options], { stdio: 'inherit' })
process.exit(status ?? 1)
