/** Measures the data directories from outside, and checks that they stay near the size limit and level off. */
import { assert } from '../../../../../src/base/assert.ts'
import { KIB } from '../../../../../src/base/units.ts'
import type { DataDirectory } from '../../member/data-directory.ts'
import { LOG_SHAPE } from '../../settings.ts'
import type { Group } from '../../member/broker-group.ts'

const PARTS = ['files', 'tables', 'index'] as const
type Parts = Readonly<Record<(typeof PARTS)[number], number>>

/** The log is deleted in whole segments. */
const LIMIT_SLACK_BYTES = LOG_SHAPE.segmentBytes
const CATCH_UP_ROUNDS_MAX = 16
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

  /** Call it after a retention round. A round that only moved kept messages is followed at once by others. */
  async checkLimit(limitBytes: number): Promise<void> {
    for (let rounds = 0; ; rounds++) {
      const { parts } = this
      const usedBytes = parts.files + parts.tables + parts.index
      if (usedBytes <= limitBytes + LIMIT_SLACK_BYTES) return
      const facts = { limitBytes, usedBytes, ...parts }
      assert(rounds < CATCH_UP_ROUNDS_MAX, 'a data directory stays near retention.bytes', facts)
      await this.#group.retain()
    }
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
