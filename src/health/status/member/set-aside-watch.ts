/** Keeps the list of a running member's set-aside data for `status`. A copy never changes, so it is measured only once. */
import { rethrowInvariant } from '../../../base/assert.ts'
import type { Clock } from '../../../base/ports.ts'
import { aligned, type Repeater, repeat } from '../../../base/tasks/repeat.ts'
import { listCopies, type SetAsideCopy } from '../../../dledger/set-aside/copy-list.ts'
import { copyNames } from '../../../dledger/set-aside/layout.ts'
import { NodeDisk } from '../../../store/node-disk.ts'

const PAUSE_MS = 5_000

export class SetAsideWatch {
  /** A round lists one directory, unless a copy was added or deleted. After a failure, the last list stays. */
  readonly rounds: Repeater
  #names = ''
  #copies: readonly SetAsideCopy[] = []

  constructor(directory: string, clock: Pick<Clock, 'mono' | 'timer'>) {
    this.rounds = repeat(clock, aligned(clock, PAUSE_MS), () =>
      this.#refresh(directory).catch(rethrowInvariant),
    )
  }

  get copies(): readonly SetAsideCopy[] {
    return this.#copies
  }

  async #refresh(directory: string): Promise<void> {
    const names = (await copyNames(new NodeDisk(directory))).join('/')
    if (names === this.#names) return
    this.#copies = await listCopies(directory)
    this.#names = names
  }
}
