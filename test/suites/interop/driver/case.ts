/** What a case is, what it gets, and what it says. */
import type { Member } from '../../../../harness/member.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'
import { Caller } from '../../integration/calls/caller.ts'
import type { Agent, Came, Received } from './agent.ts'
import type { Feature } from './features.ts'
import { lackOf } from './features.ts'
import type { Language } from './languages.ts'
import { publish, subscribe, type Users } from './users.ts'

/** The numbers of `apache.rocketmq.v2.MessageType`. */
export const TOPIC_TYPES = { normal: 1, fifo: 2, delay: 3, transaction: 4, lite: 5, priority: 6 } as const

export type TopicKind = keyof typeof TOPIC_TYPES

export interface Case {
  readonly name: string
  /** One line for the table of cases in the documents. */
  readonly about: string
  readonly needs: readonly Feature[]
  readonly run: (setting: Setting) => Promise<void>
}

/** The fields of a request that starts a client. */
type ClientFields = Readonly<Record<string, unknown>> & {
  readonly name: string
  readonly topics?: readonly string[]
  readonly topic?: string
  readonly group?: string
}

export interface SettingOptions {
  readonly agent: Agent
  readonly language: Language
  readonly member: Member
  readonly prefix: string
  /** The broker groups that topics are created on; empty with one group. */
  readonly topicGroups: readonly string[]
  /** `undefined` for a group without access control. */
  readonly users: Users | undefined
  /** Starts another agent of the same language with more environment variables. */
  readonly startAgent: (env: Readonly<Record<string, string>>) => Agent
  /** Whether bounds that depend on the speed of the host apply. */
  readonly isTimed: boolean
}

/** What a case works with. All names it makes are its own. */
export class Setting {
  readonly agent: Agent
  readonly language: Language
  readonly notes: string[] = []
  readonly #member: Member
  readonly #prefix: string
  readonly #open: string[] = []
  readonly #options: SettingOptions
  #lastUser: Credentials | undefined
  #next = 1

  constructor(options: SettingOptions) {
    this.agent = options.agent
    this.language = options.language
    this.#member = options.member
    this.#prefix = options.prefix
    this.#options = options
  }

  /** The broker groups that topics are created on by default; empty with one group. */
  get topicGroups(): readonly string[] {
    return this.#options.topicGroups
  }

  get users(): Users {
    if (this.#options.users === undefined) throw new Error('the group has no access control')
    return this.#options.users
  }

  /** The user that was created for the client started last. */
  get lastUser(): Credentials {
    if (this.#lastUser === undefined) throw new Error('no user was created')
    return this.#lastUser
  }

  /**
   * Starts a client. Under access control, a client without credentials in `fields` gets a user of its own that has
   * only Pub on its topics, or Sub on its topic and group.
   */
  async start(op: string, fields: ClientFields): Promise<void> {
    const { users } = this.#options
    let user: Credentials | undefined
    if (users !== undefined && !('accessKey' in fields)) {
      const { topics, topic = '', group = '' } = fields
      const grants = topics?.flatMap(publish) ?? subscribe(topic, group)
      user = await users.create(`${fields.name}-user`, grants)
      this.#lastUser = user
    }
    await this.agent.ask(op, { ...fields, ...user })
    this.#open.push(fields.name)
  }

  /** Runs `work` with an agent of its own, which has these environment variables. */
  async withEnvironment(
    env: Readonly<Record<string, string>>,
    work: (setting: Setting) => Promise<void>,
  ): Promise<void> {
    const agent = this.#options.startAgent(env)
    try {
      await work(new Setting({ ...this.#options, agent, prefix: this.name('e') }))
    } finally {
      await agent.end()
    }
  }

  /** The ids of the clients that the members list. */
  async clientIds(): Promise<string[]> {
    const operator = new Caller(this.#member.endpoint, 'operator', new Set(), this.users.superUser)
    try {
      const { clients } = await operator.ask('dledger.v1.Clients/List', {})
      return clients.map(({ clientId }: { clientId: string }) => clientId)
    } finally {
      operator.close()
    }
  }

  /** Counts in all broker groups unless some are named. */
  async messageCount(topic: string, brokerGroups: readonly string[] = []): Promise<number> {
    return (await this.#member.admin.describeTopic(topic, brokerGroups)).summary.messageCount
  }

  has(feature: Feature): boolean {
    return lackOf(this.language.name, this.language.library, [feature]) === ''
  }

  async topic(kind: TopicKind = 'normal', brokerGroups = this.#options.topicGroups): Promise<string> {
    const name = this.name('t')
    await this.#member.admin.call('CreateTopic', {
      name,
      messageType: TOPIC_TYPES[kind],
      queueCount: 4,
      brokerGroups,
    })
    if (brokerGroups.length === 0) return name
    // A topic on the wrong groups would pass every case without testing the layout.
    const { queues } = await this.#member.admin.describeTopic(name)
    const holders = [...new Set(queues.map(({ brokerGroup }) => brokerGroup))].sort().join()
    must(holders === brokerGroups.join(), `${name} is on [${holders}] instead of [${brokerGroups.join()}]`)
    return name
  }

  /** A group of consumers that begins with the first message. */
  async group(more: Readonly<Record<string, unknown>> = {}): Promise<string> {
    const name = this.name('g')
    await this.#member.admin.call('CreateGroup', { name, start: 'earliest', ...more })
    return name
  }

  /** Changes the policy of a group; what is not given is as for a new one. */
  async changeGroup(name: string, policy: Readonly<Record<string, unknown>>): Promise<void> {
    await this.#member.admin.call('UpdateGroup', { name, ...policy })
  }

  /** Sets a setting, or unsets it if the change has no value. */
  async changeSetting(change: object): Promise<void> {
    const operator = new Caller(this.#member.endpoint, 'operator', new Set(), this.#options.users?.superUser)
    try {
      await operator.ask('dledger.v1.Settings/Change', { changes: [change] })
    } finally {
      operator.close()
    }
  }

  /** Has the consumer of a group try a message. The code that it answers. */
  async verify(group: string, topic: string, messageId: string): Promise<number> {
    const operator = new Caller(this.#member.endpoint, 'operator', new Set(), this.#options.users?.superUser)
    try {
      const service = 'apache.rocketmq.v2.Admin'
      const connected = await operator.ask(`${service}/ListConsumerConnection`, { group: { name: group } })
      const { clientId } = connected.clientInfo[0]
      const asked = { clientId, group: { name: group }, topic: { name: topic }, messageId }
      return (await operator.askAnyway(`${service}/VerifyMessage`, asked)).status.code
    } finally {
      operator.close()
    }
  }

  /** Waits until a topic that the broker makes by itself is there. */
  async untilTopic(name: string, msMax: number): Promise<void> {
    const end = Date.now() + msMax
    for (;;) {
      const there = await this.#member.admin.describeTopic(name).then(
        () => true,
        () => false,
      )
      if (there) return
      must(Date.now() < end, `the broker did not make the topic ${name}`)
      await pause(200)
    }
  }

  /** Waits until the broker counts everything as consumed by a group; how many messages it does not after `msMax`. */
  async untilConsumed(group: string, msMax: number): Promise<number> {
    const end = Date.now() + msMax
    for (;;) {
      const { lag, inFlight } = (await this.#member.admin.describeGroup(group)).summary
      const left = Math.max(lag, inFlight)
      if (left === 0 || Date.now() >= end) return left
      await pause(200)
    }
  }

  /** A name that nothing else has. */
  name(kind: string): string {
    return `${this.#prefix}-${kind}${this.#next++}`
  }

  async producer(topic: string, check?: 'commit' | 'rollback' | 'unknown'): Promise<string> {
    const name = this.name('p')
    await this.start('producer', { name, topics: [topic], ...(check === undefined ? {} : { check }) })
    return name
  }

  async simple(topic: string, group: string, expression = '*', sql = false): Promise<string> {
    const name = this.name('s')
    await this.start('simple', { name, group, topic, expression, sql, awaitMs: 5_000 })
    return name
  }

  /** Starts a push consumer and returns the list that its messages go to. */
  async push(topic: string, group: string, expression = '*', sql = false): Promise<readonly Came[]> {
    const name = this.name('c')
    const came: Came[] = []
    this.agent.on(name, (message) => came.push(message))
    await this.start('push', { name, group, topic, expression, sql })
    return came
  }

  /** Starts a consumer of lite topics and returns the list that its messages go to. */
  async lite(topic: string, group: string, liteTopics: readonly string[]): Promise<readonly Came[]> {
    const name = this.name('l')
    const came: Came[] = []
    this.agent.on(name, (message) => came.push(message))
    await this.start('lite', { name, group, topic, liteTopics })
    return came
  }

  /**
   * Consumes with a push consumer where the library has one, else with a simple consumer that acknowledges
   * everything until the case ends. Returns the list that grows.
   */
  async consume(topic: string, group: string, expression = '*', sql = false): Promise<readonly Received[]> {
    if (this.has('push')) return this.push(topic, group, expression, sql)
    const consumer = await this.simple(topic, group, expression, sql)
    const came: Received[] = []
    void this.#drain(consumer, came)
    return came
  }

  /** Receives with a simple consumer until there are `count`, acknowledging each. */
  async take(consumer: string, count: number, msMax: number, invisibleMs = 20_000): Promise<Received[]> {
    const came: Received[] = []
    const end = Date.now() + msMax
    while (came.length < count && Date.now() < end) {
      const messages = await this.agent.receive(consumer, 16, invisibleMs)
      await Promise.all(messages.map((message) => this.agent.ack(message)))
      came.push(...messages)
    }
    return came
  }

  /** Receives one batch that has a message; the messages stay un-acknowledged. */
  async lease(consumer: string, msMax: number, invisibleMs: number): Promise<readonly Received[]> {
    const end = Date.now() + msMax
    while (Date.now() < end) {
      const messages = await this.agent.receive(consumer, 16, invisibleMs)
      if (messages.length > 0) return messages
    }
    return []
  }

  /** Checks a bound that a slow host can miss. With `--ci`, a miss is only noted. */
  mustBeTimely(holds: boolean, fault: string): void {
    if (this.#options.isTimed) must(holds, fault)
    else if (!holds) this.note(`not judged: ${fault}`)
  }

  /** The time to add to an allowance that cannot be replaced by a condition. */
  get slackMs(): number {
    return this.#options.isTimed ? 0 : 5_000
  }

  note(text: string): void {
    this.notes.push(text)
  }

  /** Stops what the case has started; that a library stops badly is not what a case is about. */
  async close(): Promise<void> {
    await Promise.all(
      this.#open.splice(0).map((name) => this.agent.ask('stop', { name }, 15_000).catch(() => undefined)),
    )
  }

  async #drain(consumer: string, came: Received[]): Promise<void> {
    while (this.#open.includes(consumer)) {
      try {
        const messages = await this.agent.receive(consumer, 16, 20_000)
        for (const message of messages) {
          came.push(message)
          await this.agent.ack(message)
        }
      } catch {
        await pause(100)
      }
    }
  }
}

export function must(holds: boolean, fault: string): void {
  if (!holds) throw new Error(fault)
}

/** That the messages are exactly those bodies, each once. */
export function mustBeOnce(messages: readonly Received[], bodies: readonly string[], what: string): void {
  const counts = new Map<string, number>()
  for (const { body } of messages) counts.set(body, (counts.get(body) ?? 0) + 1)
  const lost = bodies.filter((body) => !counts.has(body))
  const doubled = [...counts].filter(([, count]) => count > 1).map(([body]) => body)
  const strange = [...counts.keys()].filter((body) => !bodies.includes(body))
  const few = (list: readonly string[]): string => `${list.length} (${list.slice(0, 3).join(', ')})`
  must(lost.length === 0, `${what}: lost ${few(lost)} of ${bodies.length}`)
  must(doubled.length === 0, `${what}: came more than once ${few(doubled)}`)
  must(strange.length === 0, `${what}: nobody sent ${few(strange)}`)
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

/** Waits until `holds`, at most `msMax`; whether it did. */
export async function until(msMax: number, holds: () => boolean): Promise<boolean> {
  const end = Date.now() + msMax
  while (!holds()) {
    if (Date.now() > end) return false
    await pause(20)
  }
  return true
}
