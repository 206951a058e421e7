'use strict'

// Loads the native addon, and explains what to do if there is none that fits.

const { version } = require('../package.json')
const { FLAT_VERSION } = require('./layout.js')

/** Returns the name of the package with the addon for a platform, such as `linux-x64-gnu`. */
const packageOf = (platform) => `@seafoam/${platform}`

const BUNDLES =
  'If the program is bundled, mark seafoam as external and install it beside the bundle (esbuild: ' +
  "--external:seafoam; webpack: externals: [/^seafoam/], externalsType: 'commonjs'; ncc: --external seafoam)."

const fail = (text, cause) => {
  throw new Error(`seafoam: ${text}`, cause && { cause })
}

/**
 * Loads the addon for a platform and checks that it belongs to this version.
 *
 * @param {(name: string) => { native?: object, cause?: Error }} attempt loads a module, or returns the error
 * @param {string} platform
 */
function load(attempt, platform) {
  const names = [`./seafoam.${platform}.node`, packageOf(platform)]
  for (const name of names) {
    const { native, cause } = attempt(name)
    if (cause !== undefined && !isMissing(cause, name)) {
      fail(`cannot load the addon ${name}: ${cause.message.replace(/\.$/, '')}. ${adviceFor(cause)}`, cause)
    }
    if (native === undefined) continue
    check(native, name)
    return native
  }
  return fail(
    `there is no addon for ${platform}. Both the package ${names[1]}@${version} and the file ` +
      `${names[0].slice(2)} are missing. From packed files, install both in one command: ` +
      `npm install seafoam-${version}.tgz seafoam-${platform}-${version}.tgz. From a registry, install without ` +
      '--omit=optional, on the platform where it will run. In a checkout, run `npm --prefix node run build`. ' +
      BUNDLES,
  )
}

/** Returns what to do about an addon that exists, but does not load. */
function adviceFor(cause) {
  if (cause.code === 'ERR_DLOPEN_DISABLED')
    return 'With --permission, also pass --allow-addons. Do not pass --no-addons.'
  if (cause.code === 'ERR_ACCESS_DENIED')
    return `With --permission, also pass --allow-fs-read=${cause.resource}`
  return BUNDLES
}

/** Returns whether an error says that this module is missing, and not another module or a system library. */
function isMissing(cause, name) {
  // The errors of esbuild have no code.
  const isNotFound = cause.code === 'MODULE_NOT_FOUND' || cause.message.startsWith('Module not found')
  return isNotFound && cause.message.includes(name)
}

/** Rejects an addon of another build, because its data would be decoded incorrectly. */
function check(native, name) {
  const describe = (version, layout) => `version ${version}, layout ${layout}`
  // Some bundlers replace the addon by the path of its file.
  if (typeof native === 'string' || native.default) fail(`${name} was not loaded as an addon. ${BUNDLES}`)
  const found = native.identity?.()
  const wanted = describe(version, FLAT_VERSION)
  if (found !== undefined && describe(found.version, found.layout) === wanted) return
  const actual =
    found === undefined ? 'one from before layouts had numbers' : describe(found.version, found.layout)
  const advice = name.startsWith('.')
    ? 'Build it again with `npm run build`'
    : `Install ${name}@${version} beside seafoam@${version}`
  fail(
    `the addon ${name} does not belong to this JavaScript: it is ${actual}; needed is ${wanted}. ${advice}.`,
  )
}

module.exports = { load, packageOf }
