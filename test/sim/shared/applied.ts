/**
 * Checks that all state machines produce the same replies and digest at the same index, also after a restart from rows.
 * Passes each entry to the workload once, in order.
 */
import { assert } from '../../../src/base/assert.ts'
import type { LogIndex } from '../../../src/base/brand.ts'
import type { StateMachine } from '../../../src/base/state-machine.ts'
import type { Workload } from '../workloads/workload.ts'

interface Seen<Reply> {
  readonly replies: readonly Reply[]
  digest: string | null
}

export class AppliedChecker<Reply, Machine extends StateMachine<Reply>> {
  readonly #workload: Workload<Reply, Machine>
  readonly #seen: Seen<Reply>[] = []
  /** The index at which each machine was last compared, to skip machines that have applied nothing since. */
  readonly #compared = new WeakMap<Machine, LogIndex>()

  constructor(workload: Workload<Reply, Machine>) {
    this.#workload = workload
  }

  applied(index: LogIndex, data: Uint8Array, replies: readonly Reply[]): void {
    const seen = this.#seen[index - 1]
    if (seen !== undefined) {
      assert(isSame(seen.replies, replies), 'members answer alike', { index })
      return
    }
    assert(this.#seen.length === index - 1, 'entries are applied in order', { index })
    this.#seen.push({ replies, digest: null })
    this.#workload.observe(index, data, replies)
  }

  /** Compares the machine's digest with the first one recorded at the same index. */
  compare(machine: Machine): void {
    if (this.#compared.get(machine) === machine.appliedIndex) return
    this.#compared.set(machine, machine.appliedIndex)
    const { index, digest } = machine.digests().applied
    assert(index === machine.appliedIndex, 'the digest is of the applied index')
    const seen = this.#seen[index - 1]
    if (seen === undefined) return
    seen.digest ??= digest
    assert(seen.digest === digest, 'equal index, equal digest', { index, digest, other: seen.digest })
  }
}

/** Deep equality. */
function isSame(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  const [names, others] = [Object.keys(one), Object.keys(other)]
  if (names.length !== others.length) return false
  return names.every((name) => isSame(Reflect.get(one, name), Reflect.get(other, name)))
}
