// Makes the packages that users install: `seafoam`, which is JavaScript, and one package for the addon
// of each platform, which is its optional dependency. That one also has the command `seafoam`, if
// its file is named.
//
//   node scripts/pack.mjs [--out DIR] [--glibc VERSION] [--addon PLATFORM=FILE]... [--program PLATFORM=FILE]...
//                         [--notices DIR] [--rename NAME]
//
// Without --addon the addon of this platform is built for it; with --glibc for machines with a C library
// as old as that, which needs cargo-zigbuild (`make wheels` installs it). A release names those of all
// platforms, each built where it runs.
//
// DIR/PLATFORM and DIR/main contain the third-party notices and the bill of materials of each package.
// Without --notices, the packages are marked private: npm installs them, but does not publish them.
// --rename also writes the main package under another name, for the registry.

import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'

import { build } from './addon.mjs'

const require = createRequire(import.meta.url)
const { packageOf } = require('../lib/addon.js')
const { platform } = require('../lib/platform.js')
const source = require('../package.json')

const here = fileURLToPath(new URL('..', import.meta.url))
const license = fileURLToPath(new URL('../../LICENSE', import.meta.url))
const LIBC = { gnu: 'glibc', musl: 'musl' }

/** What both kinds of packages say of themselves. */
const { version, license: terms, engines, repository } = source
const common = { version, license: terms, engines, repository }

const writeJson = (path, value) => writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`)

/** Writes package.json, and adds the licence and the notices of the package `name`. */
function describe(folder, name, manifest) {
  copyFileSync(license, join(folder, 'LICENSE'))
  if (values.notices === undefined) {
    writeJson(join(folder, 'package.json'), { ...manifest, private: true })
    return
  }
  const notices = join(values.notices, name)
  cpSync(notices, folder, { recursive: true })
  const files = [...manifest.files, ...readdirSync(notices).sort()]
  writeJson(join(folder, 'package.json'), { ...manifest, files })
}

/** The folder of a platform's package. */
function stagePlatform(folder, name, file, program) {
  const [os, cpu, abi] = name.split('-')
  const addon = `seafoam.${name}.node`
  const files = [addon]
  mkdirSync(folder, { recursive: true })
  copyFileSync(file, join(folder, addon))
  if (program !== undefined) {
    const command = os === 'win32' ? 'seafoam.exe' : 'seafoam'
    copyFileSync(program, join(folder, command))
    chmodSync(join(folder, command), 0o755)
    files.push(command)
  }
  const text = `# ${packageOf(name)}\n\nThe addon of \`seafoam\` for ${name}. npm installs it along with \`seafoam\`; it is of no use alone.\n`
  writeFileSync(join(folder, 'README.md'), text)
  describe(folder, name, {
    name: packageOf(name),
    ...common,
    description: `The addon of seafoam for ${name}`,
    os: [os],
    cpu: [cpu],
    ...(abi in LIBC && { libc: [LIBC[abi]] }),
    main: addon,
    files,
  })
}

/** The folder of the package in JavaScript. */
function stageMain(folder, platforms, packageName) {
  for (const name of source.files) cpSync(join(here, name), join(folder, name), { recursive: true })
  // The marks in README.md are for the tools of the project.
  const readme = readFileSync(join(here, 'README.md'), 'utf8').replace(/^<!-- .* -->\n/gm, '')
  writeFileSync(join(folder, 'README.md'), readme)
  const { scripts, devDependencies, ...kept } = source
  const optionalDependencies = Object.fromEntries(platforms.map((name) => [packageOf(name), version]))
  describe(folder, 'main', { ...kept, name: packageName, optionalDependencies })
}

/** Packs a directory as `STEM-VERSION.tgz`. The file name does not depend on the package name. */
function pack(folder, stem) {
  const args = ['pack', folder, '--pack-destination', stage, '--ignore-scripts', '--json', '--loglevel=error']
  const npm = spawnSync('npm', args, { stdio: ['ignore', 'pipe', 'inherit'], encoding: 'utf8' })
  if (npm.error) throw npm.error
  if (npm.status !== 0) process.exit(npm.status ?? 1)
  const [{ filename, size }] = [JSON.parse(npm.stdout)].flatMap((answer) => Object.values(answer))
  const file = join(out, `${stem}-${version}.tgz`)
  copyFileSync(join(stage, filename), file)
  console.log(`packed ${file} (${Math.round(size / 1024)} KiB)`)
}

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: '../dist' },
    glibc: { type: 'string' },
    addon: { type: 'string', multiple: true, default: [] },
    program: { type: 'string', multiple: true, default: [] },
    notices: { type: 'string' },
    rename: { type: 'string' },
  },
})
const out = resolve(values.out)
mkdirSync(out, { recursive: true })
const stage = mkdtempSync(join(tmpdir(), 'seafoam-pack-'))
try {
  const [addons, programs] = [values.addon, values.program].map(
    (given) => new Map(given.map((text) => text.split(/=(.*)/s))),
  )
  if (addons.size === 0) {
    const target = join(stage, 'addon.node')
    build({ profile: 'dist', bench: false, target, glibc: values.glibc })
    addons.set(platform(), target)
  }
  for (const [name, file] of addons) {
    const folder = join(stage, name)
    stagePlatform(folder, name, file, programs.get(name))
    pack(folder, `seafoam-${name}`)
  }
  const main = join(stage, 'seafoam')
  mkdirSync(main)
  stageMain(main, [...addons.keys()], source.name)
  pack(main, 'seafoam')
  if (values.rename !== undefined) {
    stageMain(main, [...addons.keys()], values.rename)
    pack(main, 'seafoam-renamed')
  }
} finally {
  rmSync(stage, { recursive: true })
}
