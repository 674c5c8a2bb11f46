/** A leader whose log the test steps by hand, with a real machine and a real deduplicator. */
import { BrokerError } from '../../../src/base/errors.ts'
import { Deduplicator } from '../../../src/broker/dedupe/deduplicator.ts'
import { encodeEntry } from '../../../src/broker/machine/codec/entry-codec.ts'
import type { Command, Reply } from '../../../src/broker/machine/commands.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import type { Millis } from '../../../src/base/brand.ts'
import type { Applied, EncodedCommand } from '../../../src/dledger/replication/proposals.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import type { Harness } from '../machine/support/harness.ts'

interface Queued {
  readonly command: EncodedCommand
  readonly resolve: (applied: Applied<Reply>) => void
  readonly reject: (error: BrokerError) => void
  readonly onApplied: (reply: Reply) => void
}

export class SteppedLeader {
  readonly harness: Harness
  readonly queued: Queued[] = []
  /** Table reads in progress. Calling one completes it. */
  readonly reads: (() => void)[] = []
  leading = true
  isBusy = false
  deduplicator: Deduplicator

  constructor(harness: Harness) {
    this.harness = harness
    this.deduplicator = this.#newDeduplicator()
  }

  /** `onApplied` is called if the command, or a part of it, is applied, whether or not the caller learns of that. */
  async propose(
    command: Command | EncodedCommand,
    onApplied: Queued['onApplied'] = () => undefined,
  ): Promise<Reply> {
    const append = (command: EncodedCommand): Promise<Applied<Reply>> =>
      new Promise((resolve, reject) => {
        if (!this.leading) reject(new BrokerError('NOT_LEADER', 'not leading'))
        else if (this.isBusy) reject(new BrokerError('BUSY', 'busy'))
        else this.queued.push({ command, resolve, reject, onApplied })
      })
    const encoded = 'chunks' in command ? command : encodeCommand(command)
    return (await this.deduplicator.propose(encoded, append)).reply
  }

  /** Applies the first queued commands as one entry. */
  commit(count = this.queued.length): void {
    for (const [queued, applied] of this.#apply(count)) queued.resolve(applied)
  }

  /** The first `count` queued commands are committed by the next leader, and the others are lost. */
  loseLeadership(count: number): void {
    this.leading = false
    const error = new BrokerError('NOT_LEADER', 'leadership was lost', { outcome: 'unknown' })
    for (const { reject } of this.queued) reject(error)
    this.#apply(count)
    this.queued.length = 0
  }

  /** Another member leads, with a machine that was loaded from the tables. */
  async restart(): Promise<void> {
    this.loseLeadership(0)
    await this.finish()
    this.harness.restart()
    this.deduplicator = this.#newDeduplicator()
    this.leading = true
  }

  /** Completes everything in progress. */
  async finish(): Promise<void> {
    await settle()
    while (this.queued.length + this.reads.length > 0) {
      this.commit()
      for (const read of this.reads.splice(0)) read()
      await settle()
    }
  }

  async run(command: Command | EncodedCommand): Promise<Reply> {
    const [reply] = await Promise.all([this.propose(command), this.finish()])
    return reply
  }

  #apply(count: number): (readonly [Queued, Applied<Reply>])[] {
    const { harness } = this
    const batch = this.queued.splice(0, count)
    if (batch.length === 0) return []
    const commands = batch.map(({ command }) => command)
    const replies = harness.applyData(Buffer.concat(encodeEntry(harness.nowMs as Millis, commands).chunks))
    return batch.map((queued, at) => {
      const reply = replies[at] as Reply
      queued.onApplied(reply)
      return [queued, { index: harness.machine.appliedIndex, reply }]
    })
  }

  #newDeduplicator(): Deduplicator {
    const { harness, reads } = this
    const isLeading = (): boolean => this.leading
    const log = {
      get leading() {
        return isLeading()
      },
      readRow: (key: Uint8Array) =>
        new Promise<Uint8Array | null>((resolve) => {
          reads.push(() => resolve(harness.table.get(Buffer.from(key).toString('hex'))?.value ?? null))
        }),
    }
    return new Deduplicator({
      view: harness.machine,
      log,
      timeWithLeader: () => harness.nowMs,
      repeats: { report: () => undefined },
    })
  }
}
