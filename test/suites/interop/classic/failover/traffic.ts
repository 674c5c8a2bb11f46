/**
 * The traffic of one row, on one topic. Each library has a plain and a selector producer, and a concurrent and an orderly
 * consumer, each on its own connections. A feed through a member that stays up measures the consumers.
 */
import { join } from 'node:path'
import { RemotingClient } from '../../../../../src/frontends/classic/client.ts'
import { RequestCode, ResponseCode } from '../../../../../src/frontends/classic/codes.ts'
import { Agent } from '../../driver/agent.ts'
import { pause } from '../../driver/case.ts'
import { eventually } from '../driver/checks.ts'
import { environment } from '../driver/clients.ts'
import type { ClientResult, RowPlan } from './rows.ts'

export const TOPIC = 'lab'
export const QUEUES = 4
const SEND_PAUSE_MS = 100

/** Times are those of the wall clock, which the agents share. */
interface Acknowledged {
  readonly body: string
  /** The start of the first attempt after the previous acknowledgement. */
  readonly startMs: number
  readonly endMs: number
}

class Producer {
  readonly acknowledged: Acknowledged[] = []
  readonly failuresMs: number[] = []
  readonly done: Promise<void>

  /** Once `stop` aborts, it ends with its next acknowledgement. */
  constructor(name: string, send: (body: string, n: number) => Promise<unknown>, stop: AbortSignal) {
    this.done = this.#run(name, send, stop)
  }

  async #run(
    name: string,
    send: (body: string, n: number) => Promise<unknown>,
    stop: AbortSignal,
  ): Promise<void> {
    let startMs: number | undefined
    for (let n = 0; !stop.aborted || startMs !== undefined; n++) {
      const body = `${name}-${n}`
      startMs ??= Date.now()
      try {
        await send(body, n)
        this.acknowledged.push({ body, startMs, endMs: Date.now() })
        startMs = undefined
      } catch (error) {
        console.error(`${new Date().toISOString()} ${body}: ${String(error).slice(0, 300)}`)
        this.failuresMs.push(Date.now())
      }
      await pause(SEND_PAUSE_MS)
    }
  }
}

interface Consumer {
  /** The time of each body's first delivery. */
  readonly deliveredMs: Map<string, number>
  duplicates: number
}

interface Library {
  readonly client: string
  readonly agent: Agent
  readonly producers: readonly [plain: Producer, selector: Producer]
  readonly consumers: readonly [concurrent: Consumer, orderly: Consumer]
}

export class Traffic {
  readonly #feed: Producer
  readonly #libraries: readonly Library[]
  readonly #stop: AbortController

  private constructor(feed: Producer, libraries: readonly Library[], stop: AbortController) {
    this.#feed = feed
    this.#libraries = libraries
    this.#stop = stop
  }

  /** `feedAddress` is the Remoting address of a member that stays up. */
  static async start({ agents, folder }: RowPlan, nameServer: string, feedAddress: string): Promise<Traffic> {
    const stop = new AbortController()
    const libraries = await Promise.all(
      agents.map(([client, command]) => {
        const home = join(folder, client)
        const place = { language: client, command, endpoints: nameServer, tls: false, folder: home }
        return startLibrary(new Agent({ ...place, env: environment(home) }), stop.signal)
      }),
    )
    const connection = await RemotingClient.connect(feedAddress)
    const send = async (body: string, n: number): Promise<void> => {
      const fields = { a: 'feed', b: TOPIC, c: 'TBW102', d: QUEUES, e: n % QUEUES, f: 0, g: Date.now(), h: 0 }
      const reply = await connection.request({
        code: RequestCode.SEND_MESSAGE_V2,
        fields,
        body: Buffer.from(body),
      })
      if (reply.code !== ResponseCode.SUCCESS) throw new Error(reply.remark)
    }
    return new Traffic(new Producer('feed', send, stop.signal), libraries, stop)
  }

  get agents(): Agent[] {
    return this.#libraries.map(({ agent }) => agent)
  }

  get acknowledged(): Acknowledged[] {
    return this.#producers.flatMap(({ acknowledged }) => acknowledged)
  }

  /** Whether every producer has sent to every queue since `sinceMs`, and every consumer has received that. */
  flowsSince(sinceMs: number): boolean {
    return this.#producers.every(({ acknowledged }) => {
      const sent = acknowledged.filter(({ endMs }) => endMs >= sinceMs).slice(0, QUEUES)
      return sent.length === QUEUES && this.#haveAllReceived(sent)
    })
  }

  /** Resolves when the last send is acknowledged. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#producers.map(({ done }) => done))
  }

  isConsumed(): boolean {
    return this.#haveAllReceived(this.acknowledged)
  }

  results(faultMs: number): ClientResult[] {
    const longest = (waits: readonly Omit<Acknowledged, 'body'>[]): number =>
      Math.max(0, ...waits.map(({ startMs, endMs }) => endMs - Math.max(startMs, faultMs)))
    const delay = ({ deliveredMs }: Consumer): number =>
      longest(
        this.#feed.acknowledged.map(({ body, startMs }) => ({
          startMs,
          endMs: deliveredMs.get(body) ?? Date.now(),
        })),
      )
    return this.#libraries.map(({ client, producers, consumers }) => ({
      client,
      plainMs: longest(producers[0].acknowledged),
      selectorMs: longest(producers[1].acknowledged),
      concurrentMs: delay(consumers[0]),
      orderlyMs: delay(consumers[1]),
      failedSends: producers.flatMap(({ failuresMs }) => failuresMs).filter((ms) => ms >= faultMs).length,
      lost: this.acknowledged.filter(({ body }) =>
        consumers.some(({ deliveredMs }) => !deliveredMs.has(body)),
      ).length,
      duplicates: consumers[0].duplicates + consumers[1].duplicates,
    }))
  }

  get #producers(): Producer[] {
    return [this.#feed, ...this.#libraries.flatMap(({ producers }) => producers)]
  }

  #haveAllReceived(sent: readonly Acknowledged[]): boolean {
    const consumers = this.#libraries.flatMap((library) => library.consumers)
    return consumers.every(({ deliveredMs }) => sent.every(({ body }) => deliveredMs.has(body)))
  }
}

async function startLibrary(agent: Agent, stop: AbortSignal): Promise<Library> {
  const client = agent.language
  const producer = async (mode: 'sync' | 'selector'): Promise<Producer> => {
    const name = `${client}-${mode}`
    await agent.ask('producer', { name, group: name, defaultTimeout: true })
    const send = (body: string, n: number): Promise<unknown> =>
      agent.ask('send', { name, topic: TOPIC, messages: [{ body }], mode, key: String(n) })
    // The first call of a cold JVM can time out.
    await eventually(() => send(`${name}-warm-up`, 0))
    return new Producer(name, send, stop)
  }
  const consumer = async (kind: 'push' | 'orderly'): Promise<Consumer> => {
    const name = `${client}-${kind}`
    const own: Consumer = { deliveredMs: new Map(), duplicates: 0 }
    agent.on(name, ({ body, at }) => {
      if (own.deliveredMs.has(body)) own.duplicates++
      else own.deliveredMs.set(body, at)
    })
    await agent.ask('consumer', { name, group: name, topic: TOPIC, kind })
    return own
  }
  const producers = [await producer('sync'), await producer('selector')] as const
  return { client, agent, producers, consumers: [await consumer('push'), await consumer('orderly')] }
}
