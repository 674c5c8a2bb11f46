/** A light classic client: it finds queues through a name server, and never retries a Remoting request. */
import { RemotingClient, type RemotingClientOptions } from '../../src/frontends/classic/client.ts'
import { BrokerError, messageOf } from '../../src/base/errors.ts'
import type { Command, Request } from '../../src/frontends/classic/codec/command.ts'
import { decodeFastjson } from '../../src/frontends/classic/codec/fastjson.ts'
import { newMessageId } from './light.ts'

const REQUEST = { send: 10, pull: 11, queryOffset: 14, updateOffset: 15, heartbeat: 34, route: 105 } as const
const RESPONSE = { success: 0, notFound: 19, retry: 20, offsetMoved: 21, noOffset: 22 } as const
const PERMISSION = { write: 2, read: 4 } as const
/** The pull may be suspended, and carries its subscription. */
const PULL_FLAGS = 2 | 4
const SUSPEND_MS = 1_000
const REQUEST_MS_MAX = 3_000
const PULL_MESSAGES_MAX = 32
/** Field offsets in a stored message with IPv4 host addresses. */
const QUEUE_OFFSET_AT = 20
const BODY_LENGTH_AT = 84

export interface ClassicQueue {
  readonly brokerName: string
  readonly queueId: number
  readonly address: string
  readonly isWritable: boolean
}

export interface Pulled {
  readonly messages: readonly { readonly key: string; readonly offset: number }[]
  readonly nextOffset: number
}

interface Route {
  readonly brokerDatas: readonly {
    readonly brokerName: string
    readonly brokerAddrs: Record<string, string>
  }[]
  readonly queueDatas: readonly {
    readonly brokerName: string
    readonly readQueueNums: number
    readonly perm: number
  }[]
}

/** Calls reject with a `BrokerError`. A classic error response does not show whether the request took effect. */
export class ClassicClient {
  readonly #topic: string
  readonly #group: string
  readonly #options: RemotingClientOptions
  readonly #connections = new Map<string, Promise<RemotingClient>>()

  constructor(topic: string, group: string, options: RemotingClientOptions = {}) {
    this.#topic = topic
    this.#group = group
    this.#options = options
  }

  /** The readable queues of the topic, in a stable order. */
  async route(nameServer: string): Promise<readonly ClassicQueue[]> {
    const { body } = await this.#ask(nameServer, { code: REQUEST.route, fields: { topic: this.#topic } })
    const { brokerDatas, queueDatas } = decodeFastjson(body) as Route
    const shards = queueDatas.toSorted((a, b) => a.brokerName.localeCompare(b.brokerName))
    return shards.flatMap(({ brokerName, readQueueNums, perm }) => {
      const address = brokerDatas.find((one) => one.brokerName === brokerName)?.brokerAddrs['0']
      if (address === undefined || (perm & PERMISSION.read) === 0) return []
      const isWritable = (perm & PERMISSION.write) !== 0
      return Array.from({ length: readQueueNums }, (_, queueId) => ({
        brokerName,
        queueId,
        address,
        isWritable,
      }))
    })
  }

  async heartbeat(address: string): Promise<void> {
    const consumer = {
      groupName: this.#group,
      consumeType: 'CONSUME_PASSIVELY',
      messageModel: 'CLUSTERING',
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
      subscriptionDataSet: [{ topic: this.#topic, subString: '*', subVersion: 1, expressionType: 'TAG' }],
    }
    const body = Buffer.from(JSON.stringify({ clientID: 'light', consumerDataSet: [consumer] }))
    await this.#ask(address, { code: REQUEST.heartbeat, body })
  }

  /** The body of the message is its key. Returns its queue offset. */
  async send({ address, queueId }: ClassicQueue, key: string): Promise<number> {
    const fields = {
      producerGroup: this.#group,
      topic: this.#topic,
      queueId,
      sysFlag: 0,
      flag: 0,
      bornTimestamp: Date.now(),
      properties: `UNIQ_KEY\x01${newMessageId()}\x02`,
    }
    const response = await this.#ask(address, { code: REQUEST.send, fields, body: Buffer.from(key) })
    return Number(response.fields['queueOffset'])
  }

  async storedOffset(queue: ClassicQueue): Promise<number> {
    const request = { code: REQUEST.queryOffset, fields: this.#fieldsOf(queue) }
    const { code, fields } = await this.#ask(queue.address, request, [RESPONSE.noOffset])
    return code === RESPONSE.noOffset ? 0 : Number(fields['offset'])
  }

  async commit(queue: ClassicQueue, commitOffset: number): Promise<void> {
    const fields = { ...this.#fieldsOf(queue), commitOffset }
    await this.#ask(queue.address, { code: REQUEST.updateOffset, fields })
  }

  async pull(queue: ClassicQueue, queueOffset: number): Promise<Pulled> {
    const request = {
      code: REQUEST.pull,
      fields: {
        ...this.#fieldsOf(queue),
        queueOffset,
        maxMsgNums: PULL_MESSAGES_MAX,
        sysFlag: PULL_FLAGS,
        commitOffset: 0,
        suspendTimeoutMillis: SUSPEND_MS,
        subscription: '*',
        subVersion: 1,
        expressionType: 'TAG',
      },
    }
    const empty = [RESPONSE.notFound, RESPONSE.retry, RESPONSE.offsetMoved]
    const { body, fields } = await this.#ask(queue.address, request, empty)
    const messages = []
    for (let at = 0; at < body.length; at += body.readUInt32BE(at)) {
      const bodyAt = at + BODY_LENGTH_AT + 4
      messages.push({
        key: body.toString('utf8', bodyAt, bodyAt + body.readUInt32BE(at + BODY_LENGTH_AT)),
        offset: Number(body.readBigUInt64BE(at + QUEUE_OFFSET_AT)),
      })
    }
    return { messages, nextOffset: Number(fields['nextBeginOffset'] ?? queueOffset) }
  }

  close(): void {
    for (const connecting of this.#connections.values()) {
      connecting.then((connection) => connection.close()).catch(() => undefined)
    }
  }

  #fieldsOf({ queueId }: ClassicQueue): Request['fields'] {
    return { consumerGroup: this.#group, topic: this.#topic, queueId }
  }

  async #ask(address: string, request: Request, alsoGood: readonly number[] = []): Promise<Command> {
    const connection = await inTime(this.#connectionTo(address)).catch((error: unknown) => {
      throw new BrokerError('NO_LEADER', `${address}: ${messageOf(error)}`, { outcome: 'none' })
    })
    const response = await inTime(connection.request(request)).catch((error: unknown) => {
      connection.close()
      throw new BrokerError('NO_LEADER', `${address}: ${messageOf(error)}`, { outcome: 'unknown' })
    })
    if (response.code === RESPONSE.success || alsoGood.includes(response.code)) return response
    throw new BrokerError('BUSY', `response ${response.code}: ${response.remark}`, { outcome: 'unknown' })
  }

  #connectionTo(address: string): Promise<RemotingClient> {
    const known = this.#connections.get(address)
    if (known !== undefined) return known
    const connecting = RemotingClient.connect(address, this.#options)
    this.#connections.set(address, connecting)
    const forget = (): boolean => this.#connections.delete(address)
    connecting.then(({ closed }) => closed).then(forget, forget)
    return connecting
  }
}

async function inTime<T>(work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('timed out')), REQUEST_MS_MAX)
  })
  try {
    return await Promise.race([work, late])
  } finally {
    clearTimeout(timer)
  }
}
