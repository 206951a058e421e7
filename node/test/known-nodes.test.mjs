// Reads reuse decoded nodes. No caller may notice that.

import assert from 'node:assert/strict'
import { test } from 'node:test'

import { cluster, ENDLESS, joined, nameOf, newcomer, testWithNode, until } from './helpers.mjs'

/** Returns a function for each read that finds a node which is alone. */
function readsOf(one) {
  const group = one.group('readers')
  return [
    () => one.localNode(),
    () => one.node(nameOf(one)),
    () => one.owner('key'),
    () => one.owners('key', 1)[0],
    () => one.allNodes()[0],
    () => one.healthyNodes()[0],
    () => group.members()[0],
    () => group.owner('key'),
  ]
}

testWithNode('an unchanged node is decoded once', async (one) => {
  for (const read of readsOf(one))
    await until('the same node twice', () => new Set([read(), read()]).size === 1)
})

testWithNode('each read shows a change immediately', (one) => {
  for (const [index, read] of readsOf(one).entries()) {
    read()
    one.setTag('step', String(index))
    assert.equal(read().tags.step, String(index))
  }
})

testWithNode('changes of a list or of metadata reach no other caller', (one) => {
  one.healthyNodes().pop()
  assert.equal(one.healthyNodes().length, 1)
  one.setMeta('meta')
  for (const read of readsOf(one)) {
    read().meta.fill(0)
    assert.equal(read().meta.toString(), 'meta')
    assert.deepEqual(Object.keys(read()), Object.keys(one.why(nameOf(one)).node))
    assert.ok(Object.isFrozen(read()))
  }
})

test('a reused node has the age of its read', async (t) => {
  const [one, two] = await cluster(t, 2, { suspicionFloorMillis: ENDLESS })
  const name = nameOf(two)
  await two.leave()
  await two.close()
  for (const read of [() => one.node(name), () => one.allNodes().find((node) => node.name === name)]) {
    const first = read()
    const { ageMillis } = first
    await until('a higher age', () => read().ageMillis > ageMillis + 20)
    assert.equal(first.ageMillis, ageMillis)
  }
})

test('lists follow the members', async (t) => {
  const [[one, two], [group]] = await joined(t, 2, 'readers')
  const names = (nodes) => nodes.map((node) => node.name).sort()
  assert.deepEqual(names(group.members()), names(one.healthyNodes()))
  const three = await newcomer(t, one)
  await two.leave()
  const expected = [nameOf(one), nameOf(three)].sort().join()
  await until('the new members', () => names(one.healthyNodes()).join() === expected)
  await until('a group of one', () => group.members().length === 1)
})

testWithNode('a closed cluster returns no reused list', async (one) => {
  one.healthyNodes()
  await one.close()
  assert.throws(() => one.healthyNodes(), { code: 'closed' })
})
