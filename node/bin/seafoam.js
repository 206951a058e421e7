#!/usr/bin/env node
'use strict'

// Runs the command `seafoam`: a program in the package of the platform, or in this one after a build from source.

const { spawn } = require('node:child_process')
const { closeSync, existsSync, openSync } = require('node:fs')
const { constants } = require('node:os')
const { dirname, join } = require('node:path')

const { packageOf } = require('../lib/addon.js')
const { platform } = require('../lib/platform.js')
const { version } = require('../package.json')

/** Returns the path of the program, or ends this process if it is not installed. */
function program() {
  const home = packageOf(platform())
  let directory
  try {
    directory = dirname(require.resolve(`${home}/package.json`))
  } catch {
    directory = dirname(__dirname)
  }
  const path = join(directory, process.platform === 'win32' ? 'seafoam.exe' : 'seafoam')
  if (existsSync(path)) return path
  console.error(`seafoam: the program is missing. It is in the package ${home}@${version}`)
  return process.exit(2)
}

function hasTerminal() {
  try {
    closeSync(openSync('/dev/tty', 'r'))
    return true
  } catch {
    return process.platform === 'win32'
  }
}

/** Sends SIGTERM to the child if this process is killed. On Windows, Node ends the child itself. */
function endWithThisProcess(child) {
  if (process.platform === 'win32' || child.pid === undefined) return
  const options = { stdio: ['pipe', 'ignore', 'ignore'], detached: true }
  const watchdog = spawn('/bin/sh', ['-c', `read line; kill ${child.pid}`], options)
  watchdog.on('error', () => {}) // an image without a shell
  child.on('exit', () => watchdog.kill('SIGKILL'))
}

/** Runs the program as a child process, which gets the signals that this process receives. */
function runAsChild(path, args) {
  const child = spawn(path, args, { stdio: 'inherit' })
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal))
  // A terminal sends this one to both processes.
  process.on('SIGINT', () => hasTerminal() || child.kill('SIGINT'))
  endWithThisProcess(child)
  child.on('error', (error) => {
    console.error(`seafoam: cannot run ${path}: ${error.message}`)
    process.exit(2)
  })
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code)
    // The signal does not end the first process of a container, and Node ignores some signals.
    process.exitCode = 128 + constants.signals[signal]
    process.removeAllListeners(signal)
    process.kill(process.pid, signal)
  })
}

const path = program()
const args = process.argv.slice(2)
// Node 22.15 and later can become the program, so that no second process is left. Windows cannot.
if (process.execve && process.platform !== 'win32') process.execve(path, [path, ...args], process.env)
else runAsChild(path, args)
