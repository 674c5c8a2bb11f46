/** Stops and restarts members under a steady flow of messages, and reports the messages that this delays. */
import { nodeId } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/catalog/topics.ts'
import { ackRequests } from '../../../src/frontends/grpc/codecs.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { draftMessage, sendBytes, v2 } from '../../frontends/grpc/support/facade-world.ts'
import { readItems, receiveBytes } from '../../frontends/grpc/support/receive-world.ts'
import { Trace } from '../shared/trace.ts'
import { Cluster } from './member/cluster.ts'
import { callMessaging } from './clients/grpc-client.ts'
import { initialFrames } from './member/initial-state.ts'
import type { ServiceMember } from './member/member.ts'
import { drawServiceSettings } from './settings.ts'

const TOPIC = { name: 'stops' }
const GROUP = { name: 'stops' }
const INVISIBLE_S = 15
const RECEIVE = receiveBytes({
  group: GROUP,
  messageQueue: { topic: TOPIC },
  invisibleDuration: { seconds: INVISIBLE_S, nanos: 0 },
})
const RECEIVERS = 4
const SEND_PAUSE_MS = 20
/** Far below the invisible time, and above any pause that a stop causes. */
const DELAY_MS_MAX = 4_000
const STOP_MS_MAX = 120_000
const NEVER = new AbortController().signal
const sendResponses = v2('SendMessageResponse')

export interface StopScenario {
  /** The leader has a priority, so it leads again after each restart. */
  readonly stopped: 'leader' | 'follower'
  readonly clientsOn: 'the stopped member' | 'another member'
  /** Receivers cancel some of their polls. */
  readonly cancels: boolean
}

export interface StopResult {
  /** The acknowledged messages that were not received promptly, for each stop that had any. */
  readonly delayed: readonly (readonly string[])[]
  readonly lost: readonly string[]
  readonly duplicated: readonly string[]
  readonly failedCalls: readonly string[]
  readonly stopMsMax: number
}

export async function runPlannedStop(
  seed: number,
  stops: number,
  scenario: StopScenario,
): Promise<StopResult> {
  const priorities = new Map([[nodeId(1), 5]])
  const settings = { ...drawServiceSettings(seed), faults: new Set(), upgradeMs: 0, priorities }
  const cluster = new Cluster(settings, new Trace(0))
  const state: { result?: StopResult } = {}
  cluster.spawn(new Run(cluster, scenario).run(stops).then((result) => void (state.result = result)))
  while (state.result === undefined) {
    if (cluster.nowMs > stops * STOP_MS_MAX) throw new Error(`seed ${seed} does not end`)
    await cluster.scheduler.runTo(cluster.scheduler.now + 100_000)
  }
  return state.result
}

class Run {
  readonly cluster: Cluster
  readonly prng: Prng
  readonly #scenario: StopScenario
  readonly #sent: string[] = []
  readonly #received = new Set<string>()
  readonly #duplicated: string[] = []
  readonly #polls = new Set<AbortController>()
  readonly #failedCalls: string[] = []
  /** The members in the order in which clients try them. */
  #addresses: readonly ServiceMember[] = []
  /** The member that has told its clients to connect elsewhere. */
  #leaving: ServiceMember | undefined
  readonly #calls = new Map<Promise<unknown>, ServiceMember>()
  #sendCount = 0
  #isSending = false

  constructor(cluster: Cluster, scenario: StopScenario) {
    this.cluster = cluster
    this.prng = new Prng(cluster.settings.seed + 1)
    this.#scenario = scenario
  }

  async run(stops: number): Promise<StopResult> {
    const { cluster, prng } = this
    const [leader, follower] = cluster.members
    await cluster.restore(initialFrames(cluster.settings))
    for (const member of cluster.members) member.start()
    await this.#healthy()
    await leader.service.admin.createTopic(TOPIC.name, MESSAGE_TYPE_NORMAL, 8)
    await leader.service.broker.operations.contact(GROUP.name, [TOPIC.name], 'client')
    cluster.network.hasStalls = true
    const stopped = this.#scenario.stopped === 'leader' ? leader : follower
    const others = cluster.members.filter((member) => member !== stopped)
    this.#addresses = this.#scenario.clientsOn === 'another member' ? others : [stopped, ...others]

    for (let i = 0; i < RECEIVERS; i++) cluster.spawn(this.#receive())
    const delayed: string[][] = []
    let stopMsMax = 0
    for (let count = 0; count < stops; count++) {
      this.#isSending = true
      const sending = this.#send()
      await cluster.sleep(prng.below(200, 100))
      const startMs = cluster.nowMs
      await this.#stop(stopped)
      stopMsMax = Math.max(stopMsMax, cluster.nowMs - startMs)
      this.#isSending = false
      await sending
      const missing = await this.#missingAfter(DELAY_MS_MAX)
      if (missing.length > 0) delayed.push(missing)
      await this.#missingAfter(2 * INVISIBLE_S * 1000)
      stopped.start()
      await this.#healthy()
      this.#leaving = undefined
      // The clients reconnect, so that their next polls go to the first address.
      for (const poll of this.#polls) poll.abort()
    }
    const lost = await this.#missingAfter(0)
    return { delayed, lost, duplicated: this.#duplicated, failedCalls: this.#failedCalls, stopMsMax }
  }

  /** The steps of `Member.close` that concern messages. That method cannot run here, because it closes real ports. */
  async #stop(member: ServiceMember): Promise<void> {
    const { broker, rollbacks, messaging } = member.service.parts
    broker.log.requests.stopping()
    rollbacks.observe()
    await broker.log.handOver(NEVER)
    this.#leaving = member
    messaging.endPolls()
    await Promise.all([...this.#calls].flatMap(([call, callee]) => (callee === member ? call : [])))
    await messaging.close()
    await broker.close()
    member.stop(false)
  }

  #healthy(): Promise<void> {
    const { cluster } = this
    const isHealthy = (): boolean => cluster.members.every(({ isUp }) => isUp) && cluster.leaders[0]?.id === 1
    return cluster.until('all members run and the preferred one leads', 60_000, isHealthy)
  }

  async #missingAfter(ms: number): Promise<string[]> {
    const missing = (): string[] => this.#sent.filter((body) => !this.#received.has(body))
    const endMs = this.cluster.nowMs + ms
    while (missing().length > 0 && this.cluster.nowMs < endMs) await this.cluster.sleep(100)
    return missing()
  }

  async #send(): Promise<void> {
    while (this.#isSending) {
      const body = `m${this.#sendCount++}`
      const systemProperties = { ...draftMessage().systemProperties, messageId: body }
      const request = sendBytes(draftMessage({ topic: TOPIC, body: Buffer.from(body), systemProperties }))
      const [reply] = await this.#call('SendMessage', request)
      const { status } = sendResponses.decode(reply)
      if (status.code === Code.OK) this.#sent.push(body)
      else this.#failedCalls.push(`send: ${status.message}`)
      await this.cluster.sleep(SEND_PAUSE_MS)
    }
  }

  async #receive(): Promise<void> {
    for (;;) {
      const client = new AbortController()
      this.#polls.add(client)
      if (this.#scenario.cancels && this.#isSending)
        this.cluster.clock.timer(this.prng.below(60, 1), () => client.abort())
      const items = readItems(await this.#call('ReceiveMessage', RECEIVE, client.signal))
      this.#polls.delete(client)
      const entries = []
      for (const { status, message } of items) {
        if (status && status.code !== Code.OK && status.code !== Code.MESSAGE_NOT_FOUND)
          this.#failedCalls.push(`receive: ${status.message}`)
        if (!message) continue
        const body = Buffer.from(message.body).toString()
        if (this.#received.has(body)) this.#duplicated.push(body)
        this.#received.add(body)
        entries.push({ receiptHandle: message.systemProperties.receiptHandle })
      }
      if (entries.length > 0)
        await this.#call('AckMessage', ackRequests.encode({ group: GROUP, topic: TOPIC, entries }))
    }
  }

  async #call(name: string, request: Buffer, signal = NEVER): Promise<readonly Uint8Array[]> {
    await this.cluster.sleep(this.prng.below(2000, 100) / 1000)
    const member = this.#addresses.find((one) => one !== this.#leaving)
    const call = callMessaging(member.service, name, request, { signal })
    this.#calls.set(call, member)
    return call.finally(() => this.#calls.delete(call))
  }
}
