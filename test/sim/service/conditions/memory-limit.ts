/** One member has the smallest supported memory limit, and sometimes its heap fills the working memory. */
import { MEMORY_LIMIT_BYTES_MIN } from '../../../../src/base/limits.ts'
import { planMemory } from '../../../../src/base/memory/memory-plan.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Cluster } from '../member/cluster.ts'
import type { ServiceMember } from '../member/member.ts'
import type { Condition } from './condition.ts'

const TOPIC = 'ballast'

export class MemoryLimit implements Condition {
  readonly #cluster: Cluster
  readonly #member: ServiceMember

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#member = prng.pick(cluster.members)
    this.#member.memoryLimitBytes = MEMORY_LIMIT_BYTES_MIN
  }

  start(): Promise<void> {
    return this.#cluster.operator.createTopic(TOPIC)
  }

  /** Sends are refused under any leader, and the commands that free resources still work. */
  episode(): Promise<void> {
    const cluster = this.#cluster
    const { operator, probe } = cluster
    return cluster.during('exhausted memory', async () => {
      for (let count = 0; count < 12; count++) await probe.send(TOPIC, 12_000)
      this.#member.heapBytes = planMemory(MEMORY_LIMIT_BYTES_MIN).workingBytes
      await probe.expect('BUSY', 'sends are refused while the memory of a member is exhausted')
      await operator.purge(TOPIC)
      await operator.compact()
      await cluster.call(({ broker }) => broker.log.handOver(new AbortController().signal))
      await cluster.sleep(5000)
      await probe.expect('BUSY', 'the next leader also refuses sends while memory is exhausted')
      this.#member.heapBytes = 0
      await probe.expect('accepted', 'sends are accepted once memory is free')
    })
  }
}
