// Programs that are bundled and then run in a folder without `node_modules`.

import assert from 'node:assert/strict'
import { cpSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { addon, at, projectWith, root, run, succeed, usePackages } from '../packages.mjs'

usePackages()

const TOOLS = ['esbuild@0.28.2', 'webpack@5.114.6', 'webpack-cli', 'node-loader@2', '@vercel/ncc@0.45.0']
const ESBUILD = ['esbuild', 'meet.cjs', '--bundle', '--platform=node']

/** Returns the command that runs webpack with these settings. */
function webpack(project, out, settings) {
  const common = `mode: 'production', target: 'node', entry: './meet.cjs', output: { path: ${JSON.stringify(out)} }`
  writeFileSync(join(project, 'webpack.config.js'), `module.exports = { ${common}, ${settings} }`)
  return ['webpack']
}

const WITH_ADDON = {
  esbuild: (_, out) => [...ESBUILD, '--loader:.node=copy', `--outfile=${join(out, 'main.js')}`],
  webpack: (project, out) =>
    webpack(project, out, "module: { rules: [{ test: /\\.node$/, loader: 'node-loader' }] }"),
  ncc: (_, out) => ['ncc', 'build', 'meet.cjs', '--out', out],
}
/** The options that the error of a missing addon names. */
const EXTERNAL = {
  esbuild: (_, out) => [...ESBUILD, '--external:seafoam', `--outfile=${join(out, 'main.js')}`],
  webpack: (project, out) => webpack(project, out, "externals: [/^seafoam/], externalsType: 'commonjs'"),
  ncc: (_, out) => ['ncc', 'build', 'meet.cjs', '--external', 'seafoam', '--out', out],
}

const filesOf = (out) => readdirSync(out, { recursive: true })
const start = (out) =>
  run(
    out,
    process.execPath,
    filesOf(out).find((name) => /^(main|index)\.c?js$/.test(name)),
  )
const MET = { code: 0, said: 'ada says hello\n' }

test('bundlers', async (t) => {
  const project = await projectWith('project', ...TOOLS)
  cpSync(join(root, 'test', 'consumer'), project, { recursive: true })
  const bundle = async (name, command) => {
    await succeed(project, 'npx', ...command(project, at(name)))
    return at(name)
  }

  for (const [name, command] of Object.entries(EXTERNAL)) {
    await t.test(`${name} leaves the package outside`, async () => {
      const out = await bundle(`${name}-external`, command)
      symlinkSync(join(project, 'node_modules'), join(out, 'node_modules'))
      assert.deepEqual(await start(out), MET)
    })
  }

  for (const place of ['the package of the platform', 'an installation from source']) {
    for (const [name, command] of Object.entries(WITH_ADDON)) {
      await t.test(`${name} copies the addon of ${place}, and its loss is explained`, async () => {
        const out = await bundle(`${name} ${place}`, command)
        assert.deepEqual(await start(out), MET)
        for (const file of filesOf(out)) if (file.endsWith('.node')) rmSync(join(out, file))
        const { code, said } = await start(out)
        assert.equal(code, 1)
        assert.match(said, /^Error: seafoam: .*mark seafoam as external/ms)
      })
    }
    rmSync(join(project, 'node_modules', '@seafoam'), { recursive: true, force: true })
    cpSync(join(root, addon), join(project, 'node_modules', 'seafoam', addon))
  }
})
