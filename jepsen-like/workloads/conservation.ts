/**
 * Every kind of message under retention pressure. Large messages keep the log at its retention size while groups
 * consume promptly, late or not at all. At the end every group drains, and each acknowledged message must have been
 * delivered, dead-lettered or expired. The only evidence is the clients' observations and the sizes of the log files.
 */
import { sleep } from '../../harness/wait.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { INVISIBLE_MS_MAX } from '../../src/base/limits.ts'
import type { Period } from '../checkers/conservation.ts'
import { createGroup, createTopic } from '../clients/admin.ts'
import { type LightClient, type LightMessage, newMessageId, type Taken, TYPES } from '../clients/light.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { type Account, Accounts } from './conservation-accounts.ts'
import { INVISIBLE_MS } from './consumers.ts'
import { Workers, type Process } from './workers.ts'
import { LogPressure } from './log-pressure.ts'
import type { OwnLog, RunningWorkload, TopicSpec, Workload, WorkloadSetting } from './workload.ts'

type Kind = keyof typeof TYPES
type Content = Omit<LightMessage, 'messageId' | 'type' | 'dueMs'> & { readonly delayMs?: number }

const MIB = 1024 * 1024
const KINDS = Object.keys(TYPES) as readonly Kind[]
/** The share of the run's rate for all kinds together. */
const SHARE = 0.4
const FILL_MIB_PER_SECOND = 10
const DELAYS_MS = [300, 2_000, 9_000]
/** Longer than any run. */
const NEVER_DUE_MS = 23 * 3_600_000
const LANES = ['a', 'b', 'c']
/** The number of messages of each kind that are written first and stay pending for the whole run. */
const PENDING_COUNT = 10
const BATCH = 32
const WAIT_MS = 1_000
/** The polling interval of consumers and of the count of missing messages. */
const POLL_MS = 250
const ACK_TRIES = 3

const TOPICS = {
  filler: topicOf('filler', 'normal'),
  neverDue: topicOf('never-due', 'delay'),
  parked: topicOf('parked', 'fifo'),
  abandoned: topicOf('abandoned', 'normal'),
  normal: topicOf('normal', 'normal'),
  fifo: topicOf('fifo', 'fifo'),
  delay: topicOf('delay', 'delay'),
  transaction: topicOf('transaction', 'transaction'),
  lite: topicOf('lite', 'lite'),
  priority: topicOf('priority', 'priority'),
} as const

export const CONSERVATION_WORKLOADS: readonly Workload[] = [
  workload('conservation', 'every kind of message while retention deletes the log', false),
  workload('over-budget', 'the same, while one group holds more than retention can move up', true),
]

function workload(name: string, about: string, isOverBudget: boolean): Workload {
  const start = async (setting: WorkloadSetting): Promise<RunningWorkload> => {
    if (setting.log === undefined) throw new Error(`the workload ${name} needs members that the run started`)
    const run = new ConservationRun(name, setting, setting.log, isOverBudget)
    await run.begin()
    return run
  }
  // Lite topics have queues of their own, which appear with their first message.
  const topics = Object.values(TOPICS).filter((topic) => topic !== TOPICS.lite)
  return { name, about, start, fillsLog: true, topics }
}

class ConservationRun implements RunningWorkload {
  readonly #name: string
  readonly #log: OwnLog
  readonly #workers: Workers
  readonly #pressure: LogPressure
  readonly #accounts: Accounts
  /** Absent holders yield beyond their part of the size limit, so held messages are then owed only until they expire. */
  readonly #isOverBudget: boolean
  /** Commits the transactions that stay open during the run. */
  readonly #commits: (() => Promise<void>)[] = []
  /** Starts the consumers that run only during the drain. */
  readonly #lateConsumers: (() => void)[] = []
  readonly #drains: Period[] = []
  #clients = 0

  constructor(name: string, setting: WorkloadSetting, log: OwnLog, isOverBudget: boolean) {
    this.#name = name
    this.#log = log
    this.#workers = new Workers(setting)
    this.#pressure = new LogPressure(log)
    this.#accounts = new Accounts(log, this.#pressure.inspections)
    this.#isOverBudget = isOverBudget
  }

  async begin(): Promise<void> {
    for (const { name, messageType, queueCount } of Object.values(TOPICS)) {
      await createTopic(this.#address, name, messageType, queueCount)
    }
    if (this.#isOverBudget) await this.#exhaustBudget()
    await this.#parkMessages()
    await this.#abandonMessages()
    await this.#openTransactions()
    await this.#failMessages()
    for (const kind of KINDS) {
      const options = { fifo: kind === 'fifo' }
      this.#consume(await this.#subscribe(`${kind}-prompt`, TOPICS[kind], options))
      const late = await this.#subscribe(`${kind}-late`, TOPICS[kind], options)
      this.#lateConsumers.push(() => this.#consume(late))
      this.#produce(kind)
    }
    this.#fill()
  }

  /** Retention needs a stable leader for ten seconds. Later faults then hit moved-up messages and a compacted log. */
  async midway(): Promise<void> {
    await this.#pressure.filled()
    await this.#pressure.deleted()
  }

  async stopSending(): Promise<void> {
    await this.#pressure.filled()
    await this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    await Promise.all([this.#pressure.shrunk(this.#isOverBudget), sleep(Math.max(...DELAYS_MS))])
    for (const commit of this.#commits) await commit()
    const startMs = performance.now()
    for (const start of this.#lateConsumers) start()
    let [missing, countedMs] = [this.#accounts.missing, startMs]
    const isDrained = await this.#workers.drain(() => {
      if (performance.now() - countedMs > POLL_MS)
        [missing, countedMs] = [this.#accounts.missing, performance.now()]
      return missing
    })
    if (isDrained) this.#drains.push({ startMs, endMs: performance.now() })
  }

  async end(): Promise<void> {
    await this.#workers.end()
    this.#pressure.close()
  }

  judge(_events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    return [this.#accounts.judge(this.#name, this.#drains), this.#pressure.judge(wasBusy)]
  }

  /** A FIFO consumer acks the first message of a lane and leaves. The others stay parked, with none in flight. */
  async #parkMessages(): Promise<void> {
    const account = await this.#subscribe('parked', TOPICS.parked, { fifo: true })
    const [client, process] = [this.#client(), this.#workers.process()]
    const keys = pendingKeys('parked')
    for (const key of keys) await this.#send(client, process, TOPICS.parked, 'fifo', { key, lane: 'only' })
    const first = await this.#receive(client, process, account, account.topic, 1)
    const behind = await this.#receive(client, process, account, account.topic, 1)
    await this.#process(client, process, account, account.topic, [...first, ...behind])
    if (first.length > 0) this.#hold(account, keys)
    this.#lateConsumers.push(() => this.#consume(account))
  }

  /** A consumer receives messages and leaves without acknowledging them. */
  async #abandonMessages(): Promise<void> {
    const account = await this.#subscribe('abandoned', TOPICS.abandoned)
    const [client, process] = [this.#client(), this.#workers.process()]
    for (const key of pendingKeys('abandoned'))
      await this.#send(client, process, TOPICS.abandoned, 'normal', { key })
    const taken = await this.#receive(client, process, account, account.topic, BATCH)
    this.#hold(account, taken.map(keyOf))
    this.#lateConsumers.push(() => this.#consume(account))
  }

  async #openTransactions(): Promise<void> {
    const [client, process] = [this.#client(), this.#workers.process()]
    for (const key of pendingKeys('open')) this.#commits.push(await this.#sendHalf(client, process, key))
  }

  /** A group fails on every normal message, and reads its dead letters only in the drain. */
  async #failMessages(): Promise<void> {
    const account = await this.#subscribe('failing', TOPICS.normal, { attemptsMax: 1 })
    const client = this.#client()
    this.#workers.receives(1, async (_, process) => {
      const taken = await this.#receive(client, process, account, account.topic, BATCH)
      this.#hold(account, taken.map(keyOf))
      return false
    })
    const reader = await this.#createGroup('dead-letters', {})
    this.#lateConsumers.push(() => this.#consume(account, `%DLQ%${account.group}`, reader))
  }

  /** A group holds most filler in flight and dead-letters the rest. Large delayed messages mix with small ones. */
  async #exhaustBudget(): Promise<void> {
    const group = await this.#createGroup('filler-failing', { attemptsMax: 1 })
    const [receiver, sender] = [this.#client(), this.#client()]
    let receives = 0
    this.#workers.receives(1, async (_, process) => {
      const invisibleMs = receives++ % 8 === 0 ? INVISIBLE_MS : INVISIBLE_MS_MAX
      await this.#receive(receiver, process, { group }, TOPICS.filler.name, 2, invisibleMs)
      return false
    })
    this.#workers.sends(1, 0.5, async (_, process, round) => {
      if (!this.#pressure.hasRoom) return
      const content = { key: `large-${round}`, delayMs: Math.max(...DELAYS_MS), paddingBytes: MIB }
      await this.#send(sender, process, TOPICS.delay, 'delay', content)
    })
  }

  #produce(kind: Kind): void {
    const client = this.#client()
    this.#workers.sends(1, (this.#workers.setting.rate * SHARE) / KINDS.length, async (_, process, round) => {
      const key = `${kind}-${round}`
      if (kind === 'transaction') await (await this.#sendHalf(client, process, key))()
      else await this.#send(client, process, TOPICS[kind], kind, { key, ...propertiesOf(kind, round) })
    })
  }

  /** When over budget, a quarter of the initial filler never comes due, which leaves less budget for the rest. */
  #fill(): void {
    const client = this.#client()
    this.#workers.sends(1, FILL_MIB_PER_SECOND, async (_, process, round) => {
      if (!this.#pressure.hasRoom) return
      const content = { key: `filler-${round}`, paddingBytes: MIB }
      const isFirstFilling = this.#pressure.appendedBytes < this.#log.retentionBytes
      if (this.#isOverBudget && isFirstFilling && round % 4 === 0) {
        await this.#send(client, process, TOPICS.neverDue, 'delay', { ...content, delayMs: NEVER_DUE_MS })
      } else await this.#send(client, process, TOPICS.filler, 'normal', content)
    })
  }

  async #send(
    client: LightClient,
    process: Process,
    topic: TopicSpec,
    type: Kind,
    content: Content,
  ): Promise<void> {
    const { key, delayMs = 0 } = content
    const sentMs = performance.now()
    const due = type === 'delay' ? { dueMs: Date.now() + delayMs } : {}
    const message = { ...content, ...due, type, messageId: newMessageId() }
    const answer = await this.#workers.withRetries(process, { f: 'send', key }, () =>
      client.send(topic.name, message),
    )
    if (answer instanceof BrokerError) return
    const availableMs = sentMs + delayMs
    this.#accounts.owe({
      key,
      topic: topic.name,
      sentMs,
      availableMs,
      owedMs: Math.max(availableMs, performance.now()),
    })
  }

  /** Returns the function that commits the transaction. */
  async #sendHalf(client: LightClient, process: Process, key: string): Promise<() => Promise<void>> {
    const topic = TOPICS.transaction.name
    const sentMs = performance.now()
    const message = { key, messageId: newMessageId(), type: 'transaction' } as const
    const half = await this.#workers.withRetries(process, { f: 'half', key, fate: 'commit' }, () =>
      client.send(topic, message),
    )
    return async () => {
      if (half instanceof BrokerError) return
      const availableMs = performance.now()
      const ended = await this.#workers.withRetries(process, { f: 'end', key, commit: true }, async () => {
        await client.end(topic, message, half.transactionId, true)
        return {}
      })
      if (!(ended instanceof BrokerError))
        this.#accounts.owe({ key, topic, sentMs, availableMs, owedMs: performance.now() })
    }
  }

  /** Receives and acknowledges until the end. Dead letters are read from another topic by another group. */
  #consume(account: Account, topic = account.topic, group = account.group): void {
    const client = this.#client()
    let subscribedMs = Number.NEGATIVE_INFINITY
    this.#workers.receives(1, async (_, process) => {
      // A subscription to lite topics lapses when its client cannot reach the group for long, so it is renewed.
      if (topic === TOPICS.lite.name && performance.now() - subscribedMs > INVISIBLE_MS) {
        const synced = await this.#workers.once(process, { f: 'receive' }, async () => {
          await client.subscribeLite(topic, group, LANES)
          return {}
        })
        if (synced instanceof BrokerError) return false
        subscribedMs = performance.now()
      }
      const taken = await this.#receive(client, process, { group }, topic, BATCH)
      await this.#process(client, process, account, topic, taken, group)
      if (taken.length < BATCH && this.#drains.length === 0) await sleep(POLL_MS)
      return true
    })
  }

  async #receive(
    client: LightClient,
    process: Process,
    { group }: Pick<Account, 'group'>,
    topic: string,
    messagesMax: number,
    invisibleMs = INVISIBLE_MS,
  ): Promise<readonly Taken[]> {
    const answer = await this.#workers.once(process, { f: 'receive' }, async () => ({
      seen: await client.receive(topic, group, messagesMax, WAIT_MS, invisibleMs),
    }))
    return answer instanceof BrokerError ? [] : answer.seen
  }

  async #process(
    client: LightClient,
    process: Process,
    account: Account,
    topic: string,
    taken: readonly Taken[],
    group = account.group,
  ): Promise<void> {
    if (taken.length === 0) return
    for (const { key } of taken) account.processed.set(key, topic !== account.topic)
    const acks = taken.map(({ key, attempt }) => ({ f: 'ack', key, attempt }) as const)
    await this.#workers.together(process, acks, ACK_TRIES, () => client.acknowledge(topic, group, taken))
  }

  #hold(account: Account, keys: readonly string[]): void {
    if (!this.#isOverBudget) for (const key of keys) account.held.add(key)
  }

  async #subscribe(name: string, topic: TopicSpec, options: GroupOptions = {}): Promise<Account> {
    return this.#accounts.open(await this.#createGroup(name, options), topic.name)
  }

  async #createGroup(name: string, options: GroupOptions): Promise<string> {
    const group = ownName(name)
    await createGroup(this.#address, group, { from: 'earliest', ...options })
    return group
  }

  #client(): LightClient {
    return this.#workers.light(this.#clients++)
  }

  get #address(): string {
    return this.#workers.setting.addresses[0] ?? ''
  }
}

interface GroupOptions {
  readonly fifo?: boolean
  readonly attemptsMax?: number
}

function topicOf(name: string, kind: Kind): TopicSpec {
  return { name: ownName(`kept-${name}`), messageType: TYPES[kind], queueCount: kind === 'lite' ? 1 : 2 }
}

function propertiesOf(kind: Kind, round: number): Omit<Content, 'key'> {
  const lane = LANES[round % LANES.length] ?? ''
  if (kind === 'fifo') return { lane }
  if (kind === 'lite') return { liteTopic: lane }
  if (kind === 'priority') return { priority: round % 2 }
  return kind === 'delay' ? { delayMs: DELAYS_MS[round % DELAYS_MS.length] ?? 0 } : {}
}

function pendingKeys(name: string): string[] {
  return Array.from({ length: PENDING_COUNT }, (_, n) => `${name}-${n}`)
}

function keyOf({ key }: Taken): string {
  return key
}
