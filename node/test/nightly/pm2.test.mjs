// The packed adapter under PM2, with the oldest and the newest version of Socket.IO.

import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { freshName } from '../helpers.mjs'
import { at, projectWith, root, succeed, usePackages } from '../packages.mjs'
import { freePort } from '../ports.mjs'
import { clientOfEach, next, talk } from '../workers.mjs'

usePackages()

for (const versions of [['socket.io@4.8.0', 'socket.io-adapter@2.5.2'], ['socket.io@4']]) {
  test(`PM2 with ${versions.join(' and ')}`, async (t) => {
    const name = freshName()
    const project = await projectWith(name, 'pm2@7', ...versions)
    cpSync(join(root, 'test', 'programs', 'socketio_server.cjs'), join(project, 'server.cjs'))
    const port = await freePort()
    Object.assign(process.env, { PM2_HOME: at(name, 'pm2'), PORT: port, SEAFOAM_CLUSTER_NAME: name })
    process.env.SEAFOAM_ARBITER = 'none' // the tests can run in a container
    // PM2 asks its makers for new versions otherwise.
    Object.assign(process.env, { PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' })
    const pm2 = (...words) => succeed(project, 'npx', 'pm2', ...words)
    try {
      await pm2('start', 'server.cjs', '--instances', '3')
      const clients = await clientOfEach(t, port, 3)
      await talk(clients)

      const [{ pid, pm_id: id }] = JSON.parse(await pm2('jlist'))
      const others = clients.filter((client) => client.pid !== pid)
      const heard = Promise.all(others.flatMap((client) => [next(client, 'ended'), next(client, 'started')]))
      await pm2('reload', String(id))
      const successor = JSON.parse(await pm2('jlist')).find((worker) => worker.pm_id === id).pid
      assert.deepEqual((await heard).flat(), [pid, successor, pid, successor])

      for (const client of clients) client.close()
      await pm2('reload', 'all')
      await talk(await clientOfEach(t, port, 3))
    } finally {
      await pm2('kill')
    }
  })
}
