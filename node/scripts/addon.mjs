// Building the addon with cargo.

import { spawnSync } from 'node:child_process'
import { copyFileSync, existsSync, renameSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../..', import.meta.url))

const ARCHITECTURES = { x64: 'x86_64', arm64: 'aarch64' }

// Where `make wheels` and `make setup` install cargo-zigbuild, which needs the Python beside it.
const TOOLS = ['.tools/packaging/bin', '.venv/bin'].map((folder) => join(root, folder))

/** The search path for programs, with cargo-zigbuild on it. */
function pathWithZigbuild() {
  const path = (process.env.PATH ?? '').split(delimiter)
  const folder = [...path, ...TOOLS].find((folder) => existsSync(join(folder, 'cargo-zigbuild')))
  if (folder === undefined) {
    const cure = '`make wheels` installs it and builds all packages; or `pip install cargo-zigbuild ziglang`'
    throw new Error(`cargo-zigbuild is not installed. It links the addon for older systems. ${cure}`)
  }
  return [folder, ...path].join(delimiter)
}

/** The words that build for a C library as old as this one: `cargo zigbuild` links for it. */
function forGlibc(version) {
  const architecture = ARCHITECTURES[process.arch]
  if (process.platform !== 'linux' || !architecture) throw new Error(`--glibc is not for ${process.arch}`)
  // A folder of its own: another linker would otherwise have everything built again each time.
  const folder = join(process.env.CARGO_TARGET_DIR ?? join(root, 'target'), 'wheels')
  return ['zigbuild', '--target', `${architecture}-unknown-linux-gnu.${version}`, '--target-dir', folder]
}

/**
 * Builds the addon for this platform, perhaps for an older C library, and puts it at `target`. If `command` is
 * given, it also builds the command `seafoam`, and puts it there.
 */
export function build({ profile, bench, target, command, glibc }) {
  const how = glibc === undefined ? ['build'] : forGlibc(glibc)
  const args = [...how, '--locked', '--package', 'seafoam-node', '--message-format=json-render-diagnostics']
  if (bench) args.push('--features', 'bench')
  if (command) args.push('--package', 'seafoam-cli')
  args.push('--profile', profile)
  const cargo = spawnSync('cargo', args, {
    cwd: root,
    env: glibc === undefined ? process.env : { ...process.env, PATH: pathWithZigbuild() },
    stdio: ['ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
    maxBuffer: 64 << 20,
  })
  if (cargo.error) throw cargo.error
  if (cargo.status !== 0) process.exit(cargo.status ?? 1)

  const artifacts = cargo.stdout
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line))
    .filter((message) => message.reason === 'compiler-artifact')
  const library = artifacts
    .filter((message) => message.target.name === 'seafoam_node')
    .flatMap((message) => message.filenames)
    .find((name) => /\.(so|dylib|dll)$/.test(name))
  if (!library) throw new Error('cargo built no library for seafoam-node')
  place(library, target)
  if (command) place(artifacts.find((message) => message.executable).executable, command)
}

/** Replaces `target` by a rename, because a running process may have the old file mapped. */
function place(file, target) {
  copyFileSync(file, `${target}.new`)
  renameSync(`${target}.new`, target)
}
