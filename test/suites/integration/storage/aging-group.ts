/** A group of real members whose clocks can be set days ahead, with the clients that the tests of kept messages need. */
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Connection, EventContext, Source } from 'rhea'
import { expect, vi } from 'vitest'
import type { Admin } from '../../../../harness/clients/admin.ts'
import { query } from '../../../../harness/clients/classic-calls.ts'
import { runCli } from '../../../../harness/clients/cli.ts'
import { type ConfigKeys, Group } from '../../../../harness/group.ts'
import { loopbackPlaces, type Member, type MemberPlace } from '../../../../harness/member.ts'
import { PROGRAM, programOf } from '../../../../harness/processes.ts'
import type { Release } from '../../../../harness/releases.ts'
import { eventually, WAIT } from '../../../../harness/wait.ts'
import { releaseBuild } from '../../../../jepsen-like/builds/build.ts'
import { transferTo } from '../../../../jepsen-like/clients/admin.ts'
import { HOUR_MS, MIB } from '../../../../src/base/units.ts'
import {
  type Delivery,
  MessagingClient,
  type OutgoingMessage,
} from '../../../../src/client/tools/messaging.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import type { AdminCalls } from '../../../../src/rpc/generated/admin-types.ts'
import { connectApplication, sendTexts } from '../../../support/clients/amqp-application.ts'

const SEGMENT_MIB = 64
/** More than the default of `retention.hours`. */
const AGE_MS = 96 * HOUR_MS
/** An ordinary topic. Its messages expire, which shows that retention has run. */
const FILLER = 'filler'
const CALL_MS_MAX = 60_000
/** How long a consumer waits for a message that is due. Only a failing test waits this long. */
const DELIVERY_MS_MAX = 20_000
const INVISIBLE_MS = 600_000
const BATCH_MAX = 32

export interface AgingOptions {
  readonly count: number
  /** The release that the members start with. Default: this build. */
  readonly release?: Release
  readonly config?: ConfigKeys
  readonly retentionBytes?: number
}

export class AgingGroup {
  readonly group: Group
  readonly #clockFile: string
  #leader: Member
  #client: MessagingClient
  #aheadMs = 0

  private constructor(group: Group, leader: Member, clockFile: string) {
    this.group = group
    this.#leader = leader
    this.#clockFile = clockFile
    this.#client = this.#newClient()
  }

  /** The members serve all protocols, and grant no grace period after a step of the clocks. */
  static async start(options: AgingOptions): Promise<AgingGroup> {
    const { count, release, config } = options
    const clockFile = join(mkdtempSync(join(tmpdir(), 'dledger-clock-')), 'ahead-ms')
    writeFileSync(clockFile, '0')
    const places = await loopbackPlaces(count)
    const group = await Group.start({
      places,
      program: release && programOf(releaseBuild(release.commit)),
      mqtt: true,
      amqp: true,
      config: { ...config, log: { segmentBytes: SEGMENT_MIB * MIB } },
      memberConfig: (id) => keysOf(options, places[id - 1]),
      nodeOptions: () => ['--import', clockModule(clockFile)],
    })
    const aging = new AgingGroup(group, await group.healthy(), clockFile)
    await aging.admin.createTopic(FILLER, 1)
    return aging
  }

  get leader(): Member {
    return this.#leader
  }

  get admin(): Admin {
    return this.#leader.admin
  }

  /** The time on the members' clocks. */
  get now(): number {
    return Date.now() + this.#aheadMs
  }

  /** Runs the CLI of the leader's build, and rejects unless it exits with 0. */
  cli(...args: readonly string[]): Promise<string> {
    return runCli([...args, '-e', this.#leader.endpoint], { program: this.#leader.program })
  }

  /** Runs the round of retention that the leader otherwise starts every 10 s. */
  async runRetention(): Promise<void> {
    await eventually(() => query(this.#leader.endpoint, { code: RequestCode.DELETE_EXPIRED_COMMITLOG }))
  }

  async retainUntil(isDone: () => boolean | Promise<boolean>): Promise<void> {
    await vi.waitUntil(() => this.runRetention().then(isDone), WAIT)
  }

  /** Sets the members' clocks ahead. */
  advance(ms: number): void {
    this.#aheadMs += ms
    writeFileSync(`${this.#clockFile}.next`, String(this.#aheadMs))
    renameSync(`${this.#clockFile}.next`, this.#clockFile)
  }

  /** Lets more than the retention time pass, and waits until an ordinary message has expired. */
  async age(): Promise<void> {
    await this.send(FILLER, ['ordinary'])
    this.advance(AGE_MS)
    await this.retainUntil(async () => (await this.storedCount(FILLER)) === 0)
    // The round that deleted the message may have been a periodic one, which is still running.
    await this.runRetention()
  }

  /** Fills a segment and ages, until every member has deleted all segments that it has now. */
  async turnLogOver(): Promise<void> {
    const segments = this.group.members.flatMap(({ dataFolder }) =>
      readdirSync(join(dataFolder, 'log'))
        .filter((name) => name.endsWith('.segment'))
        .map((name) => join(dataFolder, 'log', name)),
    )
    await this.fill(FILLER, SEGMENT_MIB + 2)
    await this.age()
    await this.retainUntil(() => !segments.some((path) => existsSync(path)))
  }

  /** Stops a member, starts it again, and waits until the group is healthy. */
  async restart(member: Member, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    await member.signal(signal)
    member.start()
    await this.#follow(await this.group.healthy())
  }

  /** Restarts a member with this build as a service manager does. */
  async upgrade(member: Member): Promise<void> {
    const released = member.process
    member.program = PROGRAM
    await this.restart(member, 'SIGTERM')
    expect(released?.exitCode).toBe(0)
  }

  async lead(member: Member): Promise<void> {
    // A transfer can time out on a busy machine, and is then requested again.
    await eventually(async () => {
      const leader = await this.group.healthy()
      if (leader !== member) await transferTo(leader.endpoint, member.id)
      expect((await this.group.healthy()).id).toBe(member.id)
    })
    await this.#follow(member)
  }

  async send(
    topic: string,
    texts: readonly string[],
    fields: Omit<OutgoingMessage, 'body'> = {},
  ): Promise<void> {
    await this.#client.send(
      topic,
      texts.map((text) => ({ body: Buffer.from(text), ...fields })),
    )
  }

  /** Sends messages of 1 MiB. */
  async fill(topic: string, mib: number): Promise<void> {
    const body = Buffer.alloc(MIB, '.')
    for (let sent = 0; sent < mib; sent += 2) await this.#client.send(topic, [{ body }, { body }])
  }

  /** Receives and acknowledges up to `count` messages, and returns their bodies. */
  async consume(topic: string, group: string, count: number): Promise<string[]> {
    const texts: string[] = []
    while (texts.length < count) {
      const deliveries = await receive(this.#client, topic, group, count - texts.length, DELIVERY_MS_MAX)
      if (deliveries.length === 0) break
      texts.push(...deliveries.map(textOf))
      await this.#client.acknowledge(topic, group, deliveries)
    }
    return texts
  }

  /** As `consume`, but the result also has the messages that are ready after the first `count`. */
  async drain(topic: string, group: string, count: number): Promise<string[]> {
    const texts = await this.consume(topic, group, count)
    return [...texts, ...(await receive(this.#client, topic, group, BATCH_MAX, 0)).map(textOf)]
  }

  /** A FIFO consumer receives the first message, asks for more, which parks the rest, and stops without acknowledging. */
  async park(topic: string, group: string): Promise<void> {
    const client = this.#newClient()
    expect(await receive(client, topic, group, 1, DELIVERY_MS_MAX)).toHaveLength(1)
    expect(await receive(client, topic, group, 1, 0)).toEqual([])
    await client.close(group)
  }

  /** Turns the first `count` messages of a topic with one queue into dead letters of the group. */
  async deadLetter(topic: string, group: string, count: number): Promise<void> {
    expect(await receive(this.#client, topic, group, count, DELIVERY_MS_MAX)).toHaveLength(count)
    for (let offset = 0; offset < count; offset++)
      await this.admin.call('SkipMessage', { group, topic, offset, deadLetter: true })
  }

  sendJms(address: string, texts: readonly string[]): Promise<void> {
    return this.#withConnection((connection) => sendTexts(connection, address, ...texts))
  }

  /** A JMS consumer takes up to `count` messages and closes without acknowledging. Returns their bodies. */
  prefetchJms(source: Source, count: number): Promise<unknown[]> {
    return this.#withConnection(async (connection) => {
      const bodies: unknown[] = []
      const name = source.address
      const receiver = connection.open_receiver({ name, source, credit_window: 0, autoaccept: false })
      await once(receiver, 'receiver_open')
      if (count === 0) return bodies
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, DELIVERY_MS_MAX)
        receiver.on('message', ({ message }: EventContext) => {
          if (bodies.push(message?.body) < count) return
          clearTimeout(timer)
          resolve()
        })
        receiver.add_credit(count)
      })
      return bodies
    })
  }

  /** The messages between the minimum and the end of each queue. */
  async storedCount(topic: string): Promise<number> {
    const { queues } = (await this.admin.call('DescribeTopic', {
      name: topic,
    })) as AdminCalls['DescribeTopic']['response']
    return queues.reduce((sum, { minOffset, nextOffset }) => sum + nextOffset - minOffset, 0)
  }

  async close(): Promise<void> {
    await this.#client.close()
    await this.group.close()
    rmSync(join(this.#clockFile, '..'), { recursive: true })
  }

  async #follow(leader: Member): Promise<void> {
    this.#leader = leader
    await this.#client.close()
    this.#client = this.#newClient()
  }

  #newClient(): MessagingClient {
    const members = [this.#leader, ...this.group.others(this.#leader)]
    return new MessagingClient(
      members.map(({ endpoint }) => endpoint),
      undefined,
      CALL_MS_MAX,
    )
  }

  async #withConnection<T>(use: (connection: Connection) => Promise<T>): Promise<T> {
    const connection = await connectApplication(this.#leader, 'application')
    const result = await use(connection)
    connection.close()
    await once(connection, 'connection_close')
    return result
  }
}

/** `PREFIX-0`, `PREFIX-1` and so on. */
export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}-${n}`)
}

function keysOf({ retentionBytes }: AgingOptions, place: MemberPlace | undefined): ConfigKeys {
  return {
    // A released member would take the steps of its clock for outages, and suspend its retention.
    retention: { graceHours: 0, bytes: retentionBytes },
    remoting: place && { listen: place.endpoint, vip: false, drainMs: 0 },
  }
}

function receive(
  client: MessagingClient,
  topic: string,
  group: string,
  count: number,
  waitMs: number,
): Promise<readonly Delivery[]> {
  const messagesMax = Math.min(count, BATCH_MAX)
  return client.receive({ topic, group, messagesMax, waitMs, invisibleMs: INVISIBLE_MS })
}

function textOf({ body }: Delivery): string {
  return Buffer.from(body).toString()
}

/** The URL of a module that keeps the wall clock of its process ahead by the milliseconds in a file. */
function clockModule(file: string): string {
  const source = `
    import { readFileSync } from 'node:fs'
    const read = () => Number(readFileSync(${JSON.stringify(file)}, 'utf8'))
    const now = Date.now
    let aheadMs = read()
    setInterval(() => (aheadMs = read()), 50).unref()
    Date.now = () => now() + aheadMs`
  return `data:text/javascript,${encodeURIComponent(source)}`
}
