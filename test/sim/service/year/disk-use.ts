/** Measures the data directories from outside, and checks that they stay near the size limit and level off. */
import { assert } from '../../../../src/base/assert.ts'
import { KIB } from '../../../../src/base/units.ts'
import type { DataDirectory } from '../data-directory.ts'
import { LOG_SHAPE } from '../settings.ts'
import type { Group } from './group.ts'

const PARTS = ['files', 'tables', 'index'] as const
type Parts = Readonly<Record<(typeof PARTS)[number], number>>

/** The log is deleted in whole segments, and a round's copies are written before that. */
const LIMIT_SLACK_BYTES = 2 * LOG_SHAPE.segmentBytes
/** By how much the least use of the last quarter may exceed the most of the first half. `files`: log and checkpoint. */
const GROWTH_BYTES_MAX: Parts = { files: LOG_SHAPE.segmentBytes, tables: 16 * KIB, index: 32 * KIB }

export class DiskUse {
  readonly #group: Group
  readonly #samples: Parts[] = []

  constructor(group: Group) {
    this.#group = group
  }

  /** The largest use of any member. */
  get parts(): Parts {
    const all = this.#group.cluster.members.map(({ directory }) => partsOf(directory))
    const largest = (part: keyof Parts): number => Math.max(...all.map((one) => one[part]))
    return { files: largest('files'), tables: largest('tables'), index: largest('index') }
  }

  /** Call it after a retention round. */
  checkLimit(limitBytes: number): void {
    const { parts } = this
    const usedBytes = parts.files + parts.tables + parts.index
    const facts = { limitBytes, usedBytes, ...parts }
    assert(usedBytes <= limitBytes + LIMIT_SLACK_BYTES, 'a data directory stays near retention.bytes', facts)
  }

  /** Call it when only the usual amount of live data is left. */
  sample(): void {
    this.#samples.push(this.parts)
  }

  checkLevel(): void {
    const samples = this.#samples
    assert(samples.length >= 8, 'a year has enough samples of the disk use', { count: samples.length })
    for (const part of PARTS) {
      const bytes = samples.map((sample) => sample[part])
      const early = Math.max(...bytes.slice(0, bytes.length / 2))
      const late = Math.min(...bytes.slice(-bytes.length / 4))
      assert(late <= early + GROWTH_BYTES_MAX[part], 'disk use levels off', { part, bytes })
    }
  }
}

function partsOf({ disk, kv, index }: DataDirectory): Parts {
  return { files: disk.fileBytes, tables: kv.bytes, index: index.bytes }
}
