/** Disks of a few dozen segments, each of another size. Producers or other files fill them, and the runbook frees them. */
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { MESSAGE_TYPE_DELAY } from '../../../../src/broker/machine/catalog/topics.ts'
import type { Cluster } from '../member/cluster.ts'
import type { ServiceMember } from '../member/member.ts'
import { DISK_RESERVE_BYTES, HOUR_MS, LOG_SHAPE } from '../settings.ts'
import type { Condition } from './condition.ts'

const { segmentBytes } = LOG_SHAPE
/** In segments. With `uneven` sizes, the smallest disk is full while the others still have their reserve. */
const SIZES = { similar: [27.5, 28, 28.5], uneven: [24, 29, 30] }
const MESSAGE_BYTES = 12_000
/** More than the reserve, so that retention cannot copy all pending messages before it deletes a segment. */
const PENDING_BYTES = DISK_RESERVE_BYTES + 2 * segmentBytes
const LIMIT_MS = 120_000

export class SmallDisks implements Condition {
  readonly #cluster: Cluster
  readonly #prng: Prng

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
    // Four consecutive seeds have every combination of sizes and remedy.
    const sizes = [...(cluster.settings.seed % 4 < 2 ? SIZES.similar : SIZES.uneven)]
    for (const member of cluster.members) {
      const [segments = 0] = sizes.splice(prng.below(sizes.length), 1)
      member.resizeDisk(segments * segmentBytes)
    }
  }

  async start(): Promise<void> {
    await this.#cluster.operator.createTopic('noisy')
    await this.#cluster.operator.createTopic('reminders', MESSAGE_TYPE_DELAY)
  }

  async episode(): Promise<void> {
    const cluster = this.#cluster
    const { operator } = cluster
    const lowersRetention = cluster.settings.seed % 2 === 1
    await cluster.during('full disks', async () => {
      await operator.set('retention.bytes', 2 ** 30)
      await this.#fill()
      await cluster.sleep(this.#prng.below(9000, 6000))
      const remedy = lowersRetention ? 'a lower retention.bytes' : 'a purge and a compaction'
      await Promise.all([this.#free(lowersRetention), this.#prng.chance(0.4) && this.#crashOne()])
      await cluster.probe.expect('accepted', `sends are accepted after ${remedy}`)
      // The last step of the runbook, without which the other clients fill the disks again.
      await operator.set('retention.bytes', undefined)
      await this.#expectRecovery(remedy)
      await operator.purge('reminders')
    })
    await cluster.during('disks filled by other files', () => this.#takeFreeSpace())
  }

  /** Slows down near the reserve, which must outlast the seconds until the leader knows of it. */
  async #fill(): Promise<void> {
    const cluster = this.#cluster
    const endMs = cluster.nowMs + LIMIT_MS
    for (let count = 0, pendingBytes = 0; ; count++) {
      const isPending = pendingBytes < PENDING_BYTES && count % 4 > 0
      const outcome = await (isPending
        ? cluster.probe.send('reminders', MESSAGE_BYTES, 12 * HOUR_MS)
        : cluster.probe.send('noisy', MESSAGE_BYTES))
      if (isPending) pendingBytes += MESSAGE_BYTES
      const low = cluster.members.filter((member) => freeBytesOf(member) < DISK_RESERVE_BYTES)
      if (outcome === 'DISK_FULL' && low.length > 1) return
      assert(cluster.nowMs < endMs, 'sends are accepted until most disks are full, and then refused', {
        outcome,
      })
      const isNear = cluster.members.some((member) => freeBytesOf(member) < DISK_RESERVE_BYTES + segmentBytes)
      await cluster.sleep(isNear ? 300 : 20)
    }
  }

  async #free(lowersRetention: boolean): Promise<void> {
    const { operator, settings } = this.#cluster
    if (lowersRetention) return operator.set('retention.bytes', settings.retention.bytes)
    await operator.purge('noisy')
    await operator.compact()
  }

  async #crashOne(): Promise<void> {
    const member = this.#prng.pick(this.#cluster.members)
    await this.#cluster.sleep(this.#prng.pick([50, 300, 1000, 5000]))
    member.stop(this.#prng.chance(0.5))
    member.start()
  }

  /** No guard can foresee this, so writes fail with ENOSPC, and members stop and start on full disks. */
  async #takeFreeSpace(): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    const members = prng.chance(0.5) ? cluster.members : [prng.pick(cluster.members)]
    const sizes = new Map(members.map((member) => [member, member.directory.disk.capacityBytes]))
    for (const member of members)
      member.resizeDisk(member.directory.disk.usedBytes + prng.pick([0, 100, 5000]))
    await cluster.probe.send('noisy', MESSAGE_BYTES)
    await cluster.sleep(prng.below(6000))
    for (const [member, bytes] of sizes) member.resizeDisk(bytes)
    await this.#expectRecovery('the removal of other files')
  }

  async #expectRecovery(remedy: string): Promise<void> {
    const cluster = this.#cluster
    await cluster.probe.expect('accepted', `sends are accepted after ${remedy}`)
    const { appliedIndex } = cluster.watchdog
    const hasRecovered = (member: ServiceMember): boolean =>
      (member.service?.broker.machine.appliedIndex ?? 0) >= appliedIndex &&
      freeBytesOf(member) >= DISK_RESERVE_BYTES
    await cluster.until(`every member gets space and catches up after ${remedy}`, LIMIT_MS, () =>
      cluster.members.every(hasRecovered),
    )
    cluster.tally.add(`reached: recovery after ${remedy}`)
  }
}

function freeBytesOf({ directory: { disk } }: ServiceMember): number {
  return disk.capacityBytes - disk.usedBytes
}
