#!/usr/bin/env node
'use strict'

// Runs the command `seafoam`: a program in the package of the platform, or in this one after a build from source.

const { spawn } = require('node:child_process')
const { existsSync } = require('node:fs')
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

/** Runs the program as a child process. On Windows, Node kills it if this process exits. */
function runAsChild(path, args) {
  const child = spawn(path, args, { stdio: 'inherit' })
  process.on('SIGTERM', () => child.kill())
  process.on('SIGINT', () => {}) // the terminal sends Ctrl-C to both processes
  child.on('error', (error) => {
    console.error(`seafoam: cannot run ${path}: ${error.message}`)
    process.exit(2)
  })
  child.on('exit', (code, signal) => process.exit(code ?? 128 + constants.signals[signal]))
}

const path = program()
const args = process.argv.slice(2)
// This process becomes the program, except on Windows and in Deno, which cannot replace a process.
if (process.execve && process.platform !== 'win32') process.execve(path, [path, ...args], process.env)
else runAsChild(path, args)
