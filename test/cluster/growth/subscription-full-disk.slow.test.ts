/** A hold must end on a full disk, because only a release frees space. */
import { expect, test } from 'vitest'
import { RESERVE_BYTES, RETENTION_MS, ROUND_MS, start } from './subscription-scene.ts'

test.each([
  ['an automatic', false],
  ['a created', true],
])('a group with a full disk catches up with the subscription of %s consumer group', async (_, isCreated) => {
  const { a, b, pass } = await start({ optionsOfA: { diskReserveBytes: RESERVE_BYTES } })
  await pass(ROUND_MS)
  a.fillDisk()
  await pass(3_000)
  if (isCreated) await b.createGroup('g', 'latest')
  await b.declare('g')
  await pass(RETENTION_MS)
  expect([a.subscribers(), a.problems()]).toEqual([['g'], []])
})
