// Which addon is loaded, and the refusals where none fits.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { copyFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

import { KeyvStore } from 'seafoam/keyv'

import { freshName, local, native } from './helpers.mjs'

const require = createRequire(import.meta.url)
const { load } = require('../lib/addon.js')
const { FLAT_VERSION } = require('../lib/layout.js')
const { byLinker, byReport, platform } = require('../lib/platform.js')
const { version } = require('../package.json')

const LAYOUT = String(FLAT_VERSION)
const LOCAL = './seafoam.linux-x64-gnu.node'
const PACKAGE = '@seafoam/linux-x64-gnu'
const BUNDLES =
  'If the program is bundled, mark seafoam as external and install it beside the bundle (esbuild: ' +
  "--external:seafoam; webpack: externals: [/^seafoam/], externalsType: 'commonjs'; ncc: --external seafoam)."
const identity = () => ({ version, layout: LAYOUT })

/** Loads modules where these exist and no others. */
const having = (modules) => (name) => {
  if (name in modules) return { native: modules[name] }
  return { cause: Object.assign(new Error(`Cannot find module '${name}'`), { code: 'MODULE_NOT_FOUND' }) }
}

test('both ways to detect the C library agree', {
  skip: process.platform !== 'linux' && 'Linux alone',
}, () => {
  assert.equal(byLinker(), byReport())
})

test('the addon has the layout that decode.js expects', () => {
  assert.deepEqual({ ...native.identity() }, identity())
})

test('the addon beside the loader comes before the package of the platform', () => {
  const [built, installed] = [{ identity }, { identity }]
  assert.equal(load(having({ [LOCAL]: built, [PACKAGE]: installed }), 'linux-x64-gnu'), built)
  assert.equal(load(having({ [PACKAGE]: installed }), 'linux-x64-gnu'), installed)
})

test('the error for a missing addon names the platform, the package and the remedies', () => {
  assert.throws(() => load(having({}), 'plan9-mips'), {
    message:
      `seafoam: there is no addon for plan9-mips. Both the package @seafoam/plan9-mips@${version} and the file ` +
      'seafoam.plan9-mips.node are missing. From packed files, install both in one command: npm install ' +
      `seafoam-${version}.tgz seafoam-plan9-mips-${version}.tgz. From a registry, install without ` +
      '--omit=optional, on the platform where it will run. In a checkout, run `npm --prefix node run build`. ' +
      BUNDLES,
  })
})

test('the loader names the package of each platform that is built', () => {
  const read = (path) => readFileSync(new URL(path, import.meta.url), 'utf8')
  const named = [...read('../native.js').matchAll(/here === '(.+)'\).*require\('@seafoam\/\1'\)/g)]
  const built = read('../../tools/packaging/builder/platforms.py').matchAll(
    /"((?:linux-\w+-(?:gnu|musl)|(?:darwin|win32)-\w+))"/g,
  )
  const names = (found) => new Set([...found].map(([, name]) => name))
  assert.deepEqual(names(named), names(built))
  assert.ok(named.length >= 7)
})

test('the error for an addon that does not load has the reason', () => {
  const cause = Object.assign(new Error('libwanted.so.1: cannot open'), { code: 'ERR_DLOPEN_FAILED' })
  const broken = () => ({ cause })
  assert.throws(() => load(broken, 'linux-x64-gnu'), {
    message: `seafoam: cannot load the addon ${LOCAL}: libwanted.so.1: cannot open. ${BUNDLES}`,
    cause,
  })
})

for (const [what, addon, found] of [
  ['of another layout', { identity: () => ({ version, layout: '0-12345678' }) }, 'layout 0-12345678'],
  ['of another version', { identity: () => ({ version: '0.0.9', layout: LAYOUT }) }, 'version 0.0.9'],
  ['that knows no layouts', { tables() {} }, 'one from before layouts had numbers'],
]) {
  test(`an addon ${what} is refused, built here or installed`, () => {
    const refused = (advice) => (error) => {
      assert.match(error.message, /does not belong to this JavaScript: it is /)
      assert.ok(error.message.includes(found), error.message)
      assert.ok(error.message.includes(`needed is version ${version}, layout ${LAYOUT}`), error.message)
      assert.ok(error.message.endsWith(advice), error.message)
      return true
    }
    assert.throws(
      () => load(having({ [LOCAL]: addon }), 'linux-x64-gnu'),
      refused('Build it again with `npm run build`.'),
    )
    assert.throws(
      () => load(having({ [PACKAGE]: addon }), 'linux-x64-gnu'),
      refused(`Install ${PACKAGE}@${version} beside seafoam@${version}.`),
    )
  })
}

/** Returns the folder of a second copy of the package. */
function copyOfPackage(t) {
  const root = fileURLToPath(new URL('..', import.meta.url))
  const copy = mkdtempSync(join(tmpdir(), 'seafoam-loader-'))
  t.after(() => rmSync(copy, { recursive: true }))
  for (const name of ['package.json', 'index.js', 'native.js', `seafoam.${platform()}.node`]) {
    copyFileSync(join(root, name), join(copy, name))
  }
  cpSync(join(root, 'lib'), join(copy, 'lib'), { recursive: true })
  return copy
}

test('under --permission, the error names the option that is missing', (t) => {
  const copy = copyOfPackage(t)
  const errors = (...options) => {
    const words = ['--permission', ...options, '--eval', `require(${JSON.stringify(join(copy, 'index.js'))})`]
    const { status, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8' })
    return status === 0 ? '' : stderr.match(/^Error.*/m)[0]
  }
  const scripts = ['package.json', 'index.js', 'native.js', 'lib'].map(
    (name) => `--allow-fs-read=${join(copy, name)}`,
  )
  assert.match(errors('--allow-fs-read=*'), /also pass --allow-addons/)
  assert.match(errors('--allow-addons', ...scripts), /also pass --allow-fs-read=.*\.node$/)
  assert.equal(errors('--allow-addons', '--allow-fs-read=*'), '')
})

test('a map adapter works with a cluster from another copy of the package', async (t) => {
  const { Cluster } = require(copyOfPackage(t))
  await using node = await Cluster.start(local(freshName()))
  const store = new KeyvStore({ cluster: node })
  await store.set('color', 'teal')
  assert.deepEqual(await store.getMany(['color', 'size']), ['teal', undefined])
})

test('the real addon beside newer JavaScript does not load', (t) => {
  const copy = copyOfPackage(t)
  const layout = join(copy, 'lib', 'layout.js')
  const newer = readFileSync(layout, 'utf8').replace(/FLAT_VERSION = .*/, "FLAT_VERSION = '2-00000000'")
  writeFileSync(layout, newer)
  assert.throws(() => require(copy), {
    message: new RegExp(`it is version .*, layout ${LAYOUT}; needed is version .*, layout 2-00000000`),
  })
})
