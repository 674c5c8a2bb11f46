/** A log with damage, and what shows that it was repaired. */
import { expect } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import { append, bodyOf, contentOf, openLog, segmentsOf } from './log-harness.ts'
import { openRepairing, type Serve, sourceOf } from './log-peers.ts'
import { SimDisk } from './sim-disk.ts'

/** Three segments and a bit, closed, with the mark at its end. */
export async function filled(): Promise<{ disk: SimDisk; whole: LogStore; content: string[] }> {
  const disk = new SimDisk()
  const log = await openLog(disk, { create: true })
  for (let i = 0; i < 11; i++) await append(log, i < 4 ? 1 : 2, [bodyOf(`m${i}`, 900), bodyOf('', 0)])
  const content = await contentOf(log)
  await log.close()
  return { disk, whole: await openLog(disk.copy()), content }
}

export function paths(disk: SimDisk): string[] {
  return disk.paths().filter((path) => path.endsWith('.segment'))
}

/** The last segment holds one record, the last one. */
export function isLast(disk: SimDisk, path: string): boolean {
  return path === paths(disk).at(-1)
}

export function flip(disk: SimDisk, path: string, offset: number, bit: number): void {
  disk.edit(path, (bytes) => {
    bytes[offset] = (bytes[offset] ?? 0) ^ (1 << bit)
    return bytes
  })
}

/**
 * Repairs a damaged copy and expects the very bytes of the whole log, durably. Only where no record of its own
 * follows what was repaired is the member in doubt.
 */
export async function expectRepaired(
  damaged: SimDisk,
  original: SimDisk,
  serve: Serve,
  where: string,
  inDoubt = false,
): Promise<void> {
  const log = await openRepairing(damaged, sourceOf(undefined, serve))
  expect(log.integrity.damage.repaired, where).toBeGreaterThan(0)
  expect(log.integrity.doubtTerm !== null, where).toBe(inDoubt)
  damaged.crash(new Prng(1))
  expect(segmentsOf(damaged), where).toEqual(segmentsOf(original))
}
