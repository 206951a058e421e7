'use strict'

// Loads the addon of this platform: the one that was built beside this file, else the package of the
// platform, which npm installs along with this one.

const { platform } = require('./lib/platform.js')
const { load, packageOf } = require('./lib/addon.js')

const here = platform()

/**
 * Returns the addon with this name, or the error of loading it. A bundler finds a file only if `require` spells
 * out its name, and accepts that the file is missing only if the call is in a `try` block.
 */
function attempt(name) {
  try {
    if (name !== packageOf(here)) return { native: require(`./seafoam.${here}.node`) }
    if (here === 'linux-x64-gnu') return { native: require('@seafoam/linux-x64-gnu') }
    if (here === 'linux-x64-musl') return { native: require('@seafoam/linux-x64-musl') }
    if (here === 'linux-arm64-gnu') return { native: require('@seafoam/linux-arm64-gnu') }
    if (here === 'linux-arm64-musl') return { native: require('@seafoam/linux-arm64-musl') }
    if (here === 'darwin-arm64') return { native: require('@seafoam/darwin-arm64') }
    if (here === 'darwin-x64') return { native: require('@seafoam/darwin-x64') }
    if (here === 'win32-x64') return { native: require('@seafoam/win32-x64') }
    return {}
  } catch (cause) {
    return { cause }
  }
}

module.exports = load(attempt, here)
