/** Damages the data that a member derives from its log: `tables/` and `index/`, both LevelDB. */
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import type { Prng } from '../../src/base/prng.ts'
import { flipIn } from './bit-rot.ts'

export type Store = 'tables' | 'index'

/** Opens and closes a stopped member's store, as a restart does, so that LevelDB flushes its log to a table file. */
export async function flushStore(dataFolder: string, store: Store): Promise<void> {
  const level = new Level(join(dataFolder, store))
  try {
    await level.open()
    await level.close()
  } catch {
    // An earlier fault has damaged the store, and the member has not repaired it yet.
  }
}

/** Flips `count` bits in each table file and log file of a store. Returns how many were flipped. */
export function corruptStore(dataFolder: string, store: Store, prng: Prng, count: number): number {
  const folder = join(dataFolder, store)
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => /\.(ldb|log)$/.test(name)) : []
  return names.sort().reduce((sum, name) => sum + flipIfPresent(join(folder, name), prng, count), 0)
}

export function deleteStore(dataFolder: string, store: Store): void {
  rmSync(join(dataFolder, store), { recursive: true, force: true })
}

/** A running member's compaction may delete the file at any moment. */
function flipIfPresent(path: string, prng: Prng, count: number): number {
  try {
    return flipIn(path, prng, count, 0)
  } catch (error) {
    if (existsSync(path)) throw error
    return 0
  }
}
