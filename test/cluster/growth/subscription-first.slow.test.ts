/** A topic's first subscription starts at the oldest retained message in every broker group. */
import { expect, test } from 'vitest'
import { localCopy } from '../../../src/broker/consume/offsets/cluster-start.ts'
import { ROUND_MS, start } from './subscription-scene.ts'

/** Two broker groups that each have the message `old`, and that ask each other about consumer groups. */
async function withHistory() {
  const scene = await start()
  const { a, b, pass } = scene
  const ask = (one, copiesOf) => (one.sim().host.groupPeers = () => ({ isJoined: true, copiesOf }))
  const copiesIn = (other) => (group) =>
    Promise.resolve({
      copies: [localCopy(other.view(), group, 't', other.sim().broker.now()) ?? []].flat(),
      isComplete: true,
    })
  for (const one of [a, b]) await one.sendHistory()
  await pass(1_000)
  ask(a, copiesIn(b))
  ask(b, copiesIn(a))
  return { ...scene, ask }
}

const SILENT = () => Promise.resolve({ copies: [], isComplete: false })

test.each([
  ['its first receive', 0],
  ['a copy', ROUND_MS],
])('the first subscription is the first in another broker group after %s', async (_, waitMs) => {
  const { a, b, pass } = await withHistory()
  expect(await a.consume('first')).toEqual(['old'])
  expect(await a.consume('second')).toEqual([])
  await pass(waitMs)
  expect(await b.consume('second')).toEqual([])
  expect(await b.consume('first')).toEqual(['old'])
})

test('a subscription that appears while the peers are asked does not take the first place', async () => {
  const { b, ask } = await withHistory()
  ask(b, async (group) => {
    if (group === 'slow') await b.sim().broker.names.declare('quick', b.view().topic('t'), {})
    return { copies: [], isComplete: true }
  })
  expect([await b.consume('slow'), await b.consume('quick')]).toEqual([['old'], ['old']])
})

test('the first subscriptions of two broker groups that could not ask each other are the first in both', async () => {
  const { a, b, ask, pass } = await withHistory()
  const answering = [a, b].map((one) => one.sim().host.groupPeers)
  for (const one of [a, b]) ask(one, SILENT)
  expect([await a.consume('x'), await b.consume('y')]).toEqual([['old'], ['old']])
  for (const [at, one] of [a, b].entries()) one.sim().host.groupPeers = answering[at]
  await pass(ROUND_MS)
  expect([await a.consume('y'), await b.consume('x')]).toEqual([['old'], ['old']])
})

test("an operator's start outranks the first place that an uninformed broker group gave", async () => {
  const { a, b, ask, pass } = await withHistory()
  await b.createGroup('g', 'latest')
  ask(a, SILENT)
  expect(await a.consume('g')).toEqual(['old'])
  await pass(ROUND_MS)
  expect(b.subscribers()).toEqual(['g'])
  expect(await b.consume('g')).toEqual([])
})
