// Builds the addon and puts it beside the loader:
//
//   node scripts/build.mjs [--release] [--without-bench] [--with-command] [--to FILE]
//
// With --release, SEAFOAM_BUILD_PROFILE=dist optimises as the packages do.
// The `bench` door (events without a network) is in every build but those that are packed.

import { createRequire } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'

import { build } from './addon.mjs'

const { platform } = createRequire(import.meta.url)('../lib/platform.js')
const { values } = parseArgs({
  options: {
    release: { type: 'boolean', default: false },
    'without-bench': { type: 'boolean', default: false },
    'with-command': { type: 'boolean', default: false },
    to: { type: 'string' },
  },
})
const profile = values.release ? process.env.SEAFOAM_BUILD_PROFILE?.trim() || 'release' : 'dev'
if (values.release && !['release', 'dist'].includes(profile)) {
  console.error(`seafoam: SEAFOAM_BUILD_PROFILE is '${profile}', but takes release or dist`)
  process.exit(1)
}
const directory = fileURLToPath(new URL('..', import.meta.url))
const target = values.to ?? join(directory, `seafoam.${platform()}.node`)
const command =
  values['with-command'] && join(directory, process.platform === 'win32' ? 'seafoam.exe' : 'seafoam')
build({ profile, bench: !values['without-bench'], target, command })
console.log(`built ${target}`)
