import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import { EntryBodies } from '../../../src/dledger/log/entry-bodies.ts'
import { append, bodyOf, openLog } from '../../support/simulated/log-harness.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

test('entries that are not in memory are read together, over no-ops and segments, and come each as it is', async () => {
  const disk = new SimDisk()
  const log = await openLog(disk, { create: true })
  const texts = Array.from({ length: 40 }, (_, at) => (at % 7 === 3 ? '' : `entry ${at}`))
  for (const text of texts)
    await append(log, 1, [text === '' ? new Uint8Array(0) : bodyOf(text, 90 + text.length)])
  await log.close()
  const cold = await openLog(disk)
  let reads = 0
  disk.hook = ({ kind }) => {
    if (kind === 'read') reads += 1
  }
  const bodies = new EntryBodies(cold)
  const last = logIndex(texts.length)
  const got: string[] = []
  for (let index = 1; index <= last; index++) {
    const entry = bodies.cachedBody(logIndex(index)) ?? (await bodies.readBody(logIndex(index), last))
    got.push(Buffer.from(entry.body).toString().replace(/\.+$/, ''))
  }
  expect(got).toEqual(texts)
  expect(reads).toBeLessThanOrEqual(3)
})
