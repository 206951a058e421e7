// The identity that a handler gets from the certificate of its sender.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

import { joined, LONG, nameOf, within } from './helpers.mjs'

test('the sender has its verified identity', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'seafoam-'))
  t.after(() => rmSync(cwd, { recursive: true }))
  const request = 'req -x509 -config /dev/null -noenc -newkey ed25519 -subj /CN=a -keyout key -out crt'
  execFileSync('openssl', [...request.split(' '), '-addext', 'subjectAltName=DNS:shop.example'], {
    cwd,
    stdio: 'ignore',
  })
  const [[, two], [sender, receiver]] = await joined(t, 2, 'chat', {
    tlsCertFile: join(cwd, 'crt'),
    tlsKeyFile: join(cwd, 'key'),
    tlsCaFile: join(cwd, 'crt'),
    tlsMembers: ['shop.example'],
    meta: 'meta',
  })
  const served = receiver.serve({ request: (from) => from.tlsIdentity })
  const response = await sender.request(nameOf(two), 'who', { timeoutMillis: LONG })
  assert.equal(response.toString(), 'shop.example')
  assert.equal(two.localNode().tlsIdentity, null)
  receiver.leave()
  await within('the end', served)
})
