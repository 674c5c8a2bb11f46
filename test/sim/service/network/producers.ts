/** Producers that send through chosen members at a fixed rate, whether or not their earlier sends were answered. */
import { assert } from '../../../../src/base/assert.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { Cluster } from '../member/cluster.ts'
import { GrpcClient } from '../clients/grpc-client.ts'
import type { Host } from '../member/host.ts'

export const TOPIC = 'orders'
export const BODY_BYTES = 16_000
const PAUSE_MS = 200
export const SENT_BYTES_PER_SECOND = (BODY_BYTES * 1000) / PAUSE_MS

export class Producers {
  readonly #cluster: Cluster
  readonly #client: GrpcClient
  readonly #owed = new Set<string>()
  #count = 0

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.#client = new GrpcClient(cluster)
  }

  /** Sends through the hosts in turn. Returns the longest time in which one of them acknowledged nothing. */
  async send(hosts: readonly Host[], forMs: number): Promise<number> {
    const pauses = hosts.map(async (host, at) => {
      await this.#cluster.sleep(at * PAUSE_MS)
      return this.#sendThrough(host, hosts.length * PAUSE_MS, forMs)
    })
    return Math.max(...(await Promise.all(pauses)))
  }

  newId(): string {
    return `id${++this.#count}`
  }

  /** Returns whether the message was acknowledged. */
  async sendOnce({ member }: Host, id: string): Promise<boolean> {
    const isStored = (await this.#client.send(member, TOPIC, id, BODY_BYTES))?.code === Code.OK
    if (isStored) this.#owed.add(id)
    return isStored
  }

  /** Consumes the topic, which must have every acknowledged message. */
  async drain({ member }: Host): Promise<void> {
    while (this.#owed.size > 0) {
      const ids = await this.#client.consume(member, TOPIC)
      assert(ids.length > 0, 'acknowledged messages are delivered', { missing: this.#owed.size })
      for (const id of ids) this.#owed.delete(id)
    }
  }

  async #sendThrough(host: Host, everyMs: number, forMs: number): Promise<number> {
    const cluster = this.#cluster
    let [acknowledgedMs, longestMs] = [cluster.nowMs, 0]
    const sendOne = async (id: string): Promise<void> => {
      if (!(await this.sendOnce(host, id))) return
      longestMs = Math.max(longestMs, cluster.nowMs - acknowledgedMs)
      acknowledgedMs = cluster.nowMs
    }
    for (const endMs = cluster.nowMs + forMs; cluster.nowMs < endMs; await cluster.sleep(everyMs))
      cluster.spawn(sendOne(this.newId()))
    return Math.max(longestMs, cluster.nowMs - acknowledgedMs)
  }
}
