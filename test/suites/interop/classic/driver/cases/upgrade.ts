/** A rolling upgrade from the last release under classic and gRPC traffic. */
import type { Group } from '../../../../../../harness/group.ts'
import { PROGRAM } from '../../../../../../harness/processes.ts'
import { NEWEST_LEVEL } from '../../../../../../src/broker/machine/levels.ts'
import type { Came } from '../../../driver/agent.ts'
import { must, pause } from '../../../driver/case.ts'
import { eventually, mustEqual } from '../checks.ts'
import type { Cluster } from '../cluster.ts'
import type { Case, Scenario } from '../scenario.ts'
import { grpcConsumer } from './cross-protocol.ts'

const SEND_PAUSE_MS = 200
/** Acknowledged sends of each kind in each step of the upgrade. */
const SENDS_PER_STEP = 10
/** Longer than a claim of a gRPC push consumer whose member has restarted. */
const DRAIN_MS_MAX = 120_000

/** Resolves when the upgrade is over. The senders must make progress in each of its steps. */
type Join = (senders: readonly Sender[]) => Promise<void>

/** Runs a case with each client, and upgrades the cluster once: when every client is sending or has given up. */
export async function upgradeUnder<Client>(
  { groups }: Cluster,
  clients: readonly Client[],
  runCase: (client: Client, traffic: Case) => Promise<void>,
): Promise<void> {
  const runs: Promise<void>[] = []
  const started = clients.map(
    (client) =>
      new Promise<readonly Sender[]>((resolve) => {
        const traffic = trafficCase((senders) => {
          resolve(senders)
          return upgraded
        })
        runs.push(runCase(client, traffic).finally(() => resolve([])))
      }),
  )
  const upgradeGroups = async (): Promise<void> => {
    const senders = await Promise.all(started)
    const progress = async (): Promise<void> =>
      void (await Promise.all(senders.flat().map((one) => one.progress())))
    for (const [index, group] of groups.groups.entries())
      await upgrade(group, (id) => groups.cli(index, 'member', 'transfer', String(id)), progress)
  }
  const upgraded: Promise<void> = upgradeGroups()
  await Promise.allSettled([upgraded, ...runs])
  await Promise.all(runs)
}

function trafficCase(join: Join): Case {
  return {
    name: 'rolling-upgrade',
    about: 'Every acknowledged message arrives through a rolling upgrade from the last release.',
    needs: ['native'],
    run: (s) => runTraffic(s, join),
  }
}

async function runTraffic(s: Scenario, join: Join): Promise<void> {
  const [topic, orderedTopic] = [await s.topic(), await s.topic()]
  const grpcGroup = s.name('g')
  await s.cluster.groups.member(0).admin.call('CreateGroup', { name: grpcGroup, start: 'earliest' })
  const [classic, orderly, grpc] = await Promise.all([
    s.consumer(topic, { retryLevel: 1 }),
    s.consumer(orderedTopic, { kind: 'orderly' }),
    grpcConsumer(s, topic, grpcGroup),
  ])
  const ordered = await s.producer(orderedTopic)
  const orderedSender = new Sender('ordered', (body) => ordered.send(body, { mode: 'selector', key: 'key' }))
  const senders = await startSenders(s, topic)
  const all = [orderedSender, ...senders]
  try {
    await join(all)
  } finally {
    await Promise.all(all.map((one) => one.stop()))
  }
  const acknowledged = senders.flatMap((one) => one.acknowledged)
  await eventually(() => {
    mustEqual(unprocessed(acknowledged, classic.received), [], 'lost for the classic consumer')
    mustEqual(unprocessed(acknowledged, grpc.received), [], 'lost for the gRPC consumer')
    const firstDeliveries = [...new Set(orderly.received.map(({ body }) => body))]
    const inOrder = firstDeliveries.filter((body) => orderedSender.acknowledged.includes(body))
    mustEqual(inOrder, orderedSender.acknowledged, 'the messages of the orderly consumer')
  }, DRAIN_MS_MAX)
  for (const group of s.cluster.groups.groups) await group.sameDigest()
}

async function startSenders(s: Scenario, topic: string): Promise<Sender[]> {
  const [plain, transactional] = [await s.producer(topic), await s.producer(topic, { check: 'commit' })]
  const grpc = s.name('p')
  await s.grpcAgent().ask('producer', { name: grpc, topics: [topic], ...s.cluster.users?.superUser })
  return [
    new Sender('plain', (body) => plain.send(body)),
    new Sender('retried', (body) => plain.send({ body, properties: { fail: '1' } })),
    new Sender('delayed', (body) => plain.send({ body, delayLevel: 2 })),
    new Sender('committed', (body) => transactional.send(body, { mode: 'transaction', end: 'commit' })),
    new Sender('checked', (body) => transactional.send(body, { mode: 'transaction', end: 'unknown' })),
    new Sender('grpc', (body) => s.grpcAgent().send(grpc, topic, body)),
  ]
}

/** Upgrades one member after another. Traffic makes progress under an old and under a new leader in each mixed state. */
async function upgrade(
  group: Group,
  transfer: (id: number) => Promise<unknown>,
  progress: () => Promise<void>,
): Promise<void> {
  await progress()
  for (const member of group.members) {
    await member.signal('SIGTERM')
    member.program = PROGRAM
    member.start()
    for (const leader of new Set([group.members.at(-1), member])) {
      await eventually(async () => {
        if (leader !== undefined && (await group.leader()) !== leader) await transfer(leader.id)
      })
      await progress()
      await group.sameDigest()
    }
  }
  await eventually(async () => {
    const levels = [...(await group.states()).values()].map(({ formatLevel }) => formatLevel)
    mustEqual(levels, [NEWEST_LEVEL, NEWEST_LEVEL, NEWEST_LEVEL], 'format levels')
  })
  await progress()
}

/** The bodies that were not delivered often enough: a consumer fails the first delivery of a `retried` message. */
function unprocessed(bodies: readonly string[], deliveries: readonly Came[]): string[] {
  const counts = new Map<string, number>()
  for (const { body } of deliveries) counts.set(body, (counts.get(body) ?? 0) + 1)
  return bodies.filter((body) => (counts.get(body) ?? 0) < (body.startsWith('retried') ? 2 : 1))
}

/** Sends numbered messages of one kind until it is stopped. A failed send is not repeated. */
class Sender {
  readonly acknowledged: string[] = []
  readonly #kind: string
  readonly #loop: Promise<void>
  #isStopped = false
  #lastError = ''

  constructor(kind: string, send: (body: string) => Promise<unknown>) {
    this.#kind = kind
    this.#loop = this.#run(send)
  }

  async progress(): Promise<void> {
    const goal = this.acknowledged.length + SENDS_PER_STEP
    await eventually(() =>
      must(this.acknowledged.length >= goal, `${this.#kind} sends fail: ${this.#lastError}`),
    )
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#loop
  }

  async #run(send: (body: string) => Promise<unknown>): Promise<void> {
    for (let n = 0; !this.#isStopped; n++) {
      const body = `${this.#kind}-${n}`
      await send(body).then(
        () => this.acknowledged.push(body),
        (error: unknown) => (this.#lastError = String(error)),
      )
      await pause(SEND_PAUSE_MS)
    }
  }
}
