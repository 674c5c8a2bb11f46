/** Writes messages and ledger entries to one member, remembers which were acknowledged, and reads them back. */
import { createHash, randomBytes, randomInt } from 'node:crypto'
import { expect } from 'vitest'
import { Admin } from '../../../harness/clients/admin.ts'
import { LedgerClient } from '../../../harness/clients/ledger-client.ts'
import { RawClient } from '../../../harness/clients/raw-client.ts'
import { eventually } from '../../../harness/wait.ts'
import { PullClient } from '../../support/clients/pull-client.ts'

/** The name of the topic, of the consumer group and of the ledger. */
const NAME = 'power'
const OK = 20_000
const SENDERS = 4
const BATCH_MESSAGES_MAX = 8
const MESSAGE_BYTES_MAX = 6_000
/** The log pads a ledger entry of this size to whole blocks, and can write the next one with O_DIRECT. */
export const ENTRY_BYTES = 512 * 1024
const CALL_MS_MAX = 120_000

/** The digests of bodies. Every body is random, so its digest identifies it. */
export interface Writes {
  readonly messages: string[]
  readonly entries: string[]
}

export class Workload {
  readonly acknowledged: Writes = { messages: [], entries: [] }
  readonly #attempted = new Set<string>()
  readonly #endpoint: string

  constructor(endpoint: string) {
    this.#endpoint = endpoint
  }

  async create(): Promise<void> {
    using clients = await this.#connect()
    await clients.admin.call('CreateTopic', { name: NAME, queueCount: 1 }, CALL_MS_MAX)
    await clients.admin.call('CreateGroup', { name: NAME }, CALL_MS_MAX)
    await clients.ledger.create(NAME, {}, CALL_MS_MAX)
  }

  /** Writes until `powerCut` is aborted, and calls `onAcknowledged` at each reply. An earlier failure rejects. */
  async write(powerCut: AbortSignal, onAcknowledged: () => void): Promise<void> {
    using clients = await this.#connect()
    const repeat = async (write: () => Promise<void>): Promise<void> => {
      try {
        while (!powerCut.aborted) await write().then(onAcknowledged)
      } catch (error) {
        if (!powerCut.aborted) throw error
      }
    }
    await Promise.all([
      ...Array.from({ length: SENDERS }, () => repeat(() => this.#send(clients.producer))),
      repeat(() => this.#append(clients.ledger)),
    ])
  }

  /** Appends until the ledger has `entries` acknowledged entries. */
  async fillLedger(entries: number): Promise<void> {
    using clients = await this.#connect()
    while (this.acknowledged.entries.length < entries) await this.#append(clients.ledger)
  }

  /** Reads everything, and returns the acknowledged writes that are missing. Rejects a duplicate or an altered body. */
  async missing(): Promise<Writes> {
    using clients = await this.#connect()
    const bodies = [...(await pullAll(clients)), ...(await clients.ledger.readAll({ ledger: NAME }))]
    const stored = new Set(bodies.map(({ body }) => digestOf(body)))
    expect(stored.size, 'distinct bodies').toBe(bodies.length)
    expect(
      [...stored].filter((digest) => !this.#attempted.has(digest)),
      'bodies that nobody sent',
    ).toEqual([])
    return {
      messages: this.acknowledged.messages.filter((digest) => !stored.has(digest)),
      entries: this.acknowledged.entries.filter((digest) => !stored.has(digest)),
    }
  }

  async #send(producer: RawClient): Promise<void> {
    const length = randomInt(BATCH_MESSAGES_MAX) + 1
    const batch = Array.from({ length }, () => this.#newBody(randomInt(16, MESSAGE_BYTES_MAX)))
    const { status } = await producer.send(NAME, batch, CALL_MS_MAX)
    expect(status?.code, status?.message).toBe(OK)
    this.acknowledged.messages.push(...batch.map(({ digest }) => digest))
  }

  async #append(ledger: LedgerClient): Promise<void> {
    const { body, digest } = this.#newBody(ENTRY_BYTES)
    await ledger.append({ ledger: NAME, entries: [body] }, CALL_MS_MAX)
    this.acknowledged.entries.push(digest)
  }

  #newBody(bytes: number): { readonly body: Buffer; readonly digest: string } {
    const body = randomBytes(bytes)
    const digest = digestOf(body)
    this.#attempted.add(digest)
    return { body, digest }
  }

  /** Opens new connections, once the member leads and has applied its whole log. */
  async #connect(): Promise<Clients> {
    const clients = new Clients(this.#endpoint)
    await eventually(async () => {
      const status = await clients.admin.describeMember(CALL_MS_MAX)
      expect(status).toMatchObject({
        leaderId: 1,
        appliedIndex: status?.lastIndex,
        formatLevel: status?.formatLevelKnown,
      })
    })
    return clients
  }
}

class Clients {
  readonly admin: Admin
  readonly producer: RawClient
  readonly consumer: PullClient
  readonly ledger: LedgerClient

  constructor(endpoint: string) {
    this.admin = new Admin(endpoint)
    this.producer = new RawClient(endpoint)
    this.consumer = new PullClient([endpoint])
    this.ledger = new LedgerClient(endpoint)
  }

  [Symbol.dispose](): void {
    for (const client of [this.admin, this.producer, this.consumer, this.ledger]) client.close()
  }
}

/** Reads up to the end that the member reports, so a slow reply cannot pass for a loss. */
async function pullAll({ producer, consumer }: Clients): Promise<{ readonly body: Uint8Array }[]> {
  const queue = { topic: NAME, queueId: 0 }
  const end = await producer.endOffset(NAME, queue.queueId, CALL_MS_MAX)
  const messages = []
  for (let offset = 0; offset < end;) {
    const pulled = await consumer.pull({
      ...queue,
      group: NAME,
      offset,
      messagesMax: 256,
      waitMs: CALL_MS_MAX,
    })
    messages.push(...pulled.messages)
    offset = pulled.nextOffset
  }
  return messages
}

function digestOf(body: Uint8Array): string {
  return createHash('sha256').update(body).digest('base64')
}
