/** A second broker group of one member, and a topic in both groups that clients use through any member of either. */
import { assert, broken } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { Cluster } from '../member/cluster.ts'
import { GrpcClient, INVISIBLE_MS } from '../clients/grpc-client.ts'
import { initialFrames } from '../member/initial-state.ts'
import type { ServiceMember } from '../member/member.ts'
import { DISK_RESERVE_BYTES } from '../settings.ts'
import type { Condition } from './condition.ts'

/** Also the name of the topic's consumer group. */
const TOPIC = 'sharded'
const LIMIT_MS = 6 * INVISIBLE_MS

export class SecondGroup implements Condition {
  readonly #first: Cluster
  readonly #second: Cluster
  readonly #prng: Prng
  readonly #client: GrpcClient
  readonly #acknowledged: string[] = []
  readonly #received = new Set<string>()
  #sendCount = 0
  #state: 'sending' | 'draining' | 'drained' = 'sending'

  constructor(cluster: Cluster, prng: Prng) {
    this.#first = cluster
    this.#second = cluster.newGroup('west')
    this.#prng = prng
    this.#client = new GrpcClient(cluster)
  }

  async start(): Promise<void> {
    const groups = [this.#first, this.#second]
    await this.#second.restore(initialFrames(this.#second.settings))
    for (const member of this.#second.members) member.start()
    for (const own of groups) {
      await own.operator.createTopic(TOPIC)
      await own.operator.run('cluster join', async ({ broker }) => {
        await broker.operations.contact(TOPIC, [TOPIC], 'client')
        for (const one of new Set([own, ...groups]))
          await broker.clusterChanges.setGroup(one.record, own.group)
      })
    }
    this.#first.spawn(this.#produce())
    this.#first.spawn(this.#consume())
  }

  async episode(): Promise<void> {
    const cluster = this.#first
    const { members } = this.#second
    await cluster.during('partition between the groups', async () => {
      cluster.network.areGroupsCut = true
      await this.#expectSends('each group accepts sends while it is cut off from the other')
      cluster.network.areGroupsCut = false
    })
    await cluster.during('exhausted disk of the second group', async () => {
      for (const member of members)
        member.resizeDisk(member.directory.disk.usedBytes + DISK_RESERVE_BYTES - 1)
      await this.#expectSends('sends go to the group that has space')
      for (const member of members) member.resizeDisk(Number.MAX_SAFE_INTEGER)
    })
    await cluster.during('crash of the second group', async () => {
      for (const member of members) member.stop(true)
      await this.#expectSends('sends go to the group that is up')
      for (const member of members) member.start()
    })
  }

  async drain(): Promise<void> {
    const groups = [this.#first, this.#second]
    this.#state = 'draining'
    const missing = (): number => this.#acknowledged.filter((id) => !this.#received.has(id)).length
    await this.#first.until('the messages of both groups are delivered or counted as lost', LIMIT_MS, () => {
      const losses = this.#first.leaders[0]?.service?.admin.describeGroup(TOPIC).losses
      return losses !== undefined && missing() <= losses.undelivered + losses.unacknowledged
    })
    this.#state = 'drained'
    const [first = 0, second = 0] = await Promise.all(groups.map(storedCountOf))
    assert(first > 0 && second > 0, 'both groups store messages', { first, second })
    assert(first + second <= this.#sendCount, 'the groups store no more messages than were sent', {
      first,
      second,
    })
    this.#first.tally.add('reached: message stored in the second group', second)
  }

  /**
   * So many consecutive sends include some whose first choice is the impaired group. They use the running members in turn, because
   * a group that is cut off gets only the sends to its own members.
   */
  async #expectSends(property: string): Promise<void> {
    const cluster = this.#first
    const endMs = cluster.nowMs + LIMIT_MS
    await cluster.sleep(1500)
    for (let accepted = 0, turn = 0; accepted < 16; turn++) {
      assert(cluster.nowMs < endMs, property)
      await cluster.sleep(50)
      const members = this.#usableMembers
      const member = members[turn % members.length] ?? broken('a group has members')
      accepted = (await this.#send(member)) ? accepted + 1 : 0
    }
  }

  async #produce(): Promise<void> {
    while (this.#state === 'sending') {
      await this.#send(this.#pickMember())
      await this.#first.sleep(this.#prng.below(1500))
    }
  }

  async #send(member: ServiceMember): Promise<boolean> {
    const id = `sharded-${++this.#sendCount}`
    const status = await this.#client.send(member, TOPIC, id)
    if (status?.code === Code.OK) this.#acknowledged.push(id)
    else this.#first.note(`${id} failed: ${status?.message}`)
    return status?.code === Code.OK
  }

  async #consume(): Promise<void> {
    while (this.#state !== 'drained') {
      for (const id of await this.#client.consume(this.#pickMember(), TOPIC)) this.#received.add(id)
      await this.#first.sleep(this.#prng.below(2000))
    }
  }

  #pickMember(): ServiceMember {
    return this.#prng.pick(this.#usableMembers)
  }

  get #usableMembers(): ServiceMember[] {
    const members = [...this.#first.members, ...this.#second.members]
    const running = members.filter(({ isUp }) => isUp)
    return running.length > 0 ? running : members
  }
}

function storedCountOf({ operator }: Cluster): Promise<number> {
  return operator.run(`topic describe ${TOPIC}`, async ({ broker: { machine } }) => {
    const [queue = 0] = machine.topic(TOPIC)?.queues ?? []
    return machine.queue(queue)?.nextOffset ?? 0
  })
}
