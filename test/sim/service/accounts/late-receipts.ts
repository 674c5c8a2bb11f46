/** Checks that a late acknowledgement or change is accepted if, and only if, nobody has received the message since. */
import { assert } from '../../../../src/base/assert.ts'
import type { Receipt } from '../../../../src/broker/machine/commands.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Step } from './step.ts'

export class LateReceipts {
  readonly #cluster: Cluster
  /** The number of the latest delivery of each message, unless that delivery was released. */
  readonly #latest = new Map<string, number>()
  /** The deliveries that were acknowledged. */
  readonly #acknowledged = new Set<string>()
  /** A repeated request gets its first answer. */
  readonly #requests = new Set<string>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  follow(step: Step): void {
    const { command, reply } = step
    if ((command.type === 'claim' || command.type === 'claimInOrder') && reply.type === 'claimed') {
      for (const one of reply.messages)
        this.#latest.set(placeOf({ ...one, groupId: command.groupId }), one.attempt)
    } else if (command.type === 'release') {
      for (const delivery of command.deliveries) this.#latest.delete(placeOf(delivery))
    } else if (command.type === 'ack' && reply.type === 'acked') {
      const keys = [command.request, ...(command.merged ?? []).map(({ request }) => request)]
      const isChecked = this.#areNew(keys) && command.acceptsLate === true
      for (const [at, receipt] of command.receipts.entries()) {
        const delivery = `${placeOf(receipt)},${receipt.attempt}`
        if (isChecked && !this.#acknowledged.has(delivery))
          this.#check(step, receipt, reply.valid[at] === true)
        if (reply.valid[at] === true) this.#acknowledged.add(delivery)
      }
    } else if (command.type === 'changeInvisible' && reply.type === 'changed') {
      if (this.#areNew([command.request]) && command.acceptsLate === true)
        this.#check(step, command.receipt, reply.valid)
    }
  }

  #check({ machine }: Step, receipt: Receipt, isAccepted: boolean): void {
    if (receipt.deadline > machine.timeWithLeader) return
    const latest = this.#latest.get(placeOf(receipt)) ?? receipt.attempt
    if (isAccepted) {
      assert(latest === receipt.attempt, 'a late receipt fails once its message was received again', {
        ...receipt,
        latest,
      })
      return this.#cluster.tally.add('accounted: late receipt')
    }
    // In a FIFO group, the redelivery of an earlier message also ends the receipt.
    if (machine.groupById(receipt.groupId)?.fifo !== false) return
    const claim = machine.claimAt(receipt.groupId, receipt.queue, receipt.offset)
    const isHeld = claim?.attempt === receipt.attempt && claim.client.some((byte) => byte !== 0)
    assert(!isHeld, 'a late receipt is accepted while its delivery is the latest', { ...receipt })
  }

  #areNew(keys: readonly Uint8Array[]): boolean {
    const before = this.#requests.size
    for (const key of keys) this.#requests.add(key.join())
    return this.#requests.size === before + keys.length
  }
}

function placeOf({ groupId, queue, offset }: Pick<Receipt, 'groupId' | 'queue' | 'offset'>): string {
  return [groupId, queue, offset].join()
}
