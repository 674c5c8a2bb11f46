/** The pages of a deleted queue leave the digest at once and the tables in bounded writes. */
import { expect, test } from 'vitest'
import { DEFERRED_DELETES_MAX } from '../../../../src/base/limits.ts'
import { TABLE_PAGE } from '../../../../src/broker/machine/rows/tables.ts'
import { fillQueue } from '../support/aged.ts'
import { Scene } from '../support/scene.ts'

const PAGES = DEFERRED_DELETES_MAX + 100

function pagesIn({ table }: Scene): number {
  return [...table.values()].filter(({ key }) => key[1] === TABLE_PAGE).length
}

test.each([false, true])('the deletion of a large topic is spread over drains (restart: %s)', (restarts) => {
  const scene = new Scene({ queues: 2 })
  fillQueue(scene.machine, 1, 50)
  fillQueue(scene.machine, 2, PAGES - 50)
  scene.drain()
  scene.one({ type: 'deleteTopic', name: 'orders' })
  const { digest } = scene
  if (restarts) scene.restart()
  else scene.drain()
  expect([pagesIn(scene), scene.machine.hasDeferredWrites, scene.digest]).toEqual([100, true, digest])
  const digester = scene.machine.audit.digester()
  const rows = [...scene.table.values()].sort((one, other) => Buffer.compare(one.key, other.key))
  for (const { key, value } of rows) if (value !== null) digester.add(key, value)
  expect(digester.matches(scene.machine.digests().applied)).toBe(true)
  scene.drain()
  expect([pagesIn(scene), scene.machine.hasDeferredWrites]).toEqual([0, false])
  expect(scene.tableDigest()).toBe(digest)
})
