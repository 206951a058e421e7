'use strict'

// Detects unrelated projects that share a cluster because neither has set `clusterName`.
//
// Under the default name, each process with an integration joins a group that is named after its project and carries
// no messages. `_project.py` computes the same name.

const { createHash } = require('node:crypto')

const { log } = require('./log.js')

const DEFAULT_NAME = 'seafoam'
const PREFIX = 'project:'

/** By cluster: the group of this project, or null if it needs none, and whether the warning was logged. */
const markers = new WeakMap()

/** Returns the addon's object of a cluster, which can belong to another copy of this package. */
const handleOf = (cluster) => cluster[Symbol.for('seafoam.native')]

/** Returns a map from the name of each group of a cluster to the names of its members. */
function groupsOf(cluster) {
  const rows = handleOf(cluster).groups?.() ?? []
  return new Map(rows.map(([name, ...members]) => [name, members]))
}

/** Shows the project of this process to the other members, if the cluster has no name of its own. */
function markProject(cluster) {
  if (markers.has(cluster)) return
  const marker = { group: null, hasWarned: false }
  markers.set(cluster, marker)
  try {
    if (cluster.get('clusterName') !== DEFAULT_NAME || !cluster.get('peersEnabled')) return
    const project = `${process.cwd()}\n${process.env.DJANGO_SETTINGS_MODULE ?? ''}`
    const name = PREFIX + createHash('sha256').update(project).digest('hex').slice(0, 6)
    marker.group = cluster.group(name, { reads: false })
  } catch (error) {
    log('warn', `set clusterName: other projects cannot be detected (${error.message})`)
  }
}

/** Logs a warning, once, if a member belongs to another project. */
function checkProject(cluster) {
  const marker = markers.get(cluster)
  if (!marker?.group || marker.hasWarned || cluster.isClosed()) return
  const otherProject = [...groupsOf(cluster)].find(
    ([name]) => name.startsWith(PREFIX) && name !== marker.group.name,
  )
  if (otherProject === undefined) return
  const [, [member]] = otherProject
  marker.hasWarned = true
  log(
    'warn',
    `member ${member} seems to belong to another project: it has another working directory. Both use the ` +
      `default clusterName "${DEFAULT_NAME}", so they share messages, caches and scheduled jobs. Give each ` +
      'project its own clusterName, for example with SEAFOAM_CLUSTER_NAME',
  )
}

module.exports = { checkProject, handleOf, markProject }
