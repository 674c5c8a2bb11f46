/** The messages of a running cluster, by fingerprint. A topic is read when it is first asked for, from every broker group. */
import { randomUUID } from 'node:crypto'
import type { Kv } from '../../base/ports.ts'
import type { Operator } from '../operator.ts'
import { addCount, type Copying, countHeld } from '../topic-restore/copy-missing.ts'
import { resuming } from '../topic-restore/resuming.ts'

export interface ClusterGroup {
  readonly name: string
  readonly leader: Copying['leader']
  readonly hasTopic: (topic: string) => Promise<boolean>
}

export class ClusterMessages {
  readonly #groups: readonly ClusterGroup[]
  readonly #scratch: Kv
  readonly #io: Pick<Operator, 'note'> & Pick<Copying, 'onProgress'>
  /** For each topic, the prefix of its counts in the scratch store, by broker group. */
  readonly #prefixes = new Map<string, Map<string, string>>()

  constructor(
    groups: readonly ClusterGroup[],
    scratch: Kv,
    io: Pick<Operator, 'note'> & Pick<Copying, 'onProgress'>,
  ) {
    this.#groups = groups
    this.#scratch = scratch
    this.#io = io
  }

  /** As `LackingExport.takeMatch`. */
  async takeMatch(topic: string, fingerprint: string): Promise<boolean> {
    for (const prefix of (await this.#read(topic)).values())
      if (await addCount(this.#scratch, prefix + fingerprint, -1)) return true
    return false
  }

  async hasTopic(group: string, topic: string): Promise<boolean> {
    return (await this.#read(topic)).has(group)
  }

  async #read(name: string): Promise<ReadonlyMap<string, string>> {
    const known = this.#prefixes.get(name)
    if (known !== undefined) return known
    const prefixes = new Map<string, string>()
    const onProgress = (text: string): void => this.#io.onProgress(`Topic ${name}: ${text}`)
    for (const { name: group, leader, hasTopic } of this.#groups) {
      await resuming(
        async () => {
          if (!(await hasTopic(name))) return
          // The counts of an interrupted scan stay behind under their own prefix.
          const prefix = randomUUID()
          await countHeld({ name, leader, scratch: this.#scratch, dryRun: true, onProgress }, prefix)
          prefixes.set(group, prefix)
        },
        { note: () => this.#io.note(`warning: topic ${name} could not be read from broker group ${group}`) },
      )
    }
    this.#prefixes.set(name, prefixes)
    return prefixes
  }
}
