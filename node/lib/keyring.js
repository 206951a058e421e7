'use strict'

const args = require('./args.js')
const { run } = require('./errors.js')
const { complete } = require('./loop.js')

const REPORT_MILLIS = 5_000
const ROTATE_MILLIS = 30_000

/** Manages the encryption keys of one cluster. */
class Keyring {
  #native

  /** Only for `cluster.keyring()`. */
  constructor(native) {
    this.#native = native
  }

  list() {
    return run(this.list, () => this.#native.list())
  }

  install(key) {
    // The type is not checked here, because the error would contain the key.
    return run(this.install, () => this.#native.install(typeof key === 'string' ? key : ''))
  }

  use(keyId) {
    const id = args.text('keyId', keyId)
    run(this.use, () => this.#native.useKey(id))
  }

  retire(keyId) {
    const id = args.text('keyId', keyId)
    run(this.retire, () => this.#native.retire(id))
  }

  reload() {
    return run(this.reload, () => this.#native.reload())
  }

  async report(options) {
    const { timeout, signal } = args.wait(options, REPORT_MILLIS)
    return complete(this.report, () => this.#native.report(timeout), signal)
  }

  async rotate(keyId, options) {
    const id = args.text('keyId', keyId)
    const { timeout, signal } = args.wait(options, ROTATE_MILLIS)
    return complete(this.rotate, () => this.#native.rotate(id, timeout), signal)
  }
}

module.exports = { Keyring }
