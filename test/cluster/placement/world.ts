/** Broker groups `a`, `b` and `c` as real state machines, each with the FIFO topic `orders` and one consumer group. */
import type { PlacementPort } from '../../../src/cluster/placement/change-placement.ts'
import type { Placement } from '../../../src/base/cluster/broker-groups.ts'
import type { QueueOffset } from '../../../src/base/brand.ts'
import { viewOf } from '../../../src/base/bytes.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { PlacementProgress } from '../../../src/broker/groups/placement-progress.ts'
import type { Receipt } from '../../../src/broker/machine/commands.ts'
import { fifoMessage, joinAs, place } from '../../broker/machine/support/cluster.ts'
import { sendOf } from '../../broker/machine/support/messages.ts'
import { receiptsOf, Scene } from '../../broker/machine/support/scene.ts'

export const NAMES = ['a', 'b', 'c'] as const

interface Sent {
  readonly key: string
  readonly id: number
}

const probes = new Map<string, DataView>()

/** A message with this key that is never sent. */
function probeOf(key: string): DataView {
  const probe = probes.get(key) ?? viewOf(fifoMessage(0xffff_ffff, key))
  probes.set(key, probe)
  return probe
}

export class Shard {
  readonly scene = new Scene({ messageType: 2, dedupeIdsMax: 1 << 10, requestsMax: 1 << 10 })
  readonly stored: Sent[] = []
  progress = this.newLeader()
  #held: Receipt | undefined

  constructor(name: string, initial: Placement | undefined) {
    this.scene.apply([joinAs(name), ...(initial ? [place('orders', initial)] : [])])
  }

  get placement(): Placement | undefined {
    return this.scene.machine.topic('orders')?.placement
  }

  /** Forgets what only a leader knows. */
  newLeader(): PlacementProgress {
    this.progress = new PlacementProgress(this.scene.machine, () => Promise.resolve())
    return this.progress
  }

  accepts(key: string): boolean {
    const { machine } = this.scene
    const topic = machine.topic('orders')
    return topic !== undefined && machine.fenceOf(topic, probeOf(key)) === undefined
  }

  send(sent: Sent): void {
    if (this.scene.one(sendOf(1, [fifoMessage(sent.id, sent.key)])).type === 'sent') this.stored.push(sent)
  }

  /** One step of an ordered consumer: receives the next message, or finishes and returns the one that it holds. */
  consume(): Sent | undefined {
    const held = this.#held
    if (held !== undefined) {
      this.scene.ack([held])
      this.#held = undefined
      return this.stored[held.offset]
    }
    const cursor = this.scene.machine.consumer(1, 1)?.cursor ?? 0
    if (cursor < this.stored.length) {
      this.#held = receiptsOf(this.scene.claim({ parts: [{ end: (cursor + 1) as QueueOffset }] }))[0]
    }
    return undefined
  }
}

export class World {
  readonly shards: Readonly<Record<(typeof NAMES)[number], Shard>>
  nowMs = 0

  constructor(initial?: Placement) {
    this.shards = { a: new Shard('a', initial), b: new Shard('b', initial), c: new Shard('c', initial) }
  }

  get placements(): readonly (Placement | undefined)[] {
    return Object.values(this.shards).map((shard) => shard.placement)
  }

  /** `via` carries each call to its group; a sleep has no group. */
  port(via: <T>(call: () => Promise<T>, group?: string) => Promise<T> = (call) => call()): PlacementPort {
    const shard = (group: string): Shard => this.shards[group as 'a']
    const write: PlacementPort['write'] = async (group, topic, expectedEpoch, value) => {
      const reply = shard(group).scene.one(place(topic, value, expectedEpoch))
      if (reply.type === 'refused') throw new BrokerError(reply.code, reply.message)
    }
    return {
      groups: NAMES,
      read: (group, topic) => via(() => shard(group).progress.read(topic), group),
      write: (group, ...rest) => via(() => write(group, ...rest), group),
      clock: {
        mono: () => this.nowMs,
        sleep: (ms, signal) =>
          via(async () => {
            if (signal.aborted) throw signal.reason
            this.nowMs += ms
          }),
      },
    }
  }
}
