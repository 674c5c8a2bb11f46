import { expect, test } from 'vitest'
import { append, bodyOf, openLog } from '../../support/simulated/log-harness.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

const KIB = 1024

test('the last record on disk is read ahead too', async () => {
  const disk = new SimDisk()
  const sizes = { segmentBytes: 256 * KIB, writeBytesMax: 128 * KIB, readCacheBytesMax: KIB * KIB }
  const written = await openLog(disk, { create: true, ...sizes })
  await append(
    written,
    1,
    ['a', 'b', 'c', 'd'].map((text) => bodyOf(text, 960)),
  )
  await written.close()
  const { bytes } = await openLog(disk, sizes)
  const last = 3 * KIB + 64
  expect(bytes.cached(last, 1)).toBeUndefined()
  await bytes.read(64, 1, [last])
  await settle()
  expect(new TextDecoder().decode(bytes.cached(last, 1))).toBe('d')
})
