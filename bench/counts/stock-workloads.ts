/** The call patterns of stock clients, which make one call for each message and spread their sends over topics and queues. */
import { RawClient } from '../../harness/clients/raw-client.ts'
import type { Member } from '../../harness/member.ts'
import { newCredentials } from '../../harness/secure-group.ts'
import { RemotingClient } from '../../src/frontends/classic/client.ts'
import type { Command } from '../../src/frontends/classic/codec/command.ts'
import { RequestCode, ResponseCode } from '../../src/frontends/classic/codes.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'
import { QUEUES, sendClassic } from '../classic/send-request.ts'
import { type Client, grpcProducer, type Workload } from './workloads.ts'

const TOPICS = 4
/** Half of the queues grow in a step, so that a needless wake-up of the other pulls is counted. */
const MESSAGES = (TOPICS * QUEUES) / 2
const CONNECTIONS = 200
/** With larger bodies, one message of each connection would exceed TCP's initial window to a follower. */
const SMALL_BODY_BYTES = 64
/** The `sysFlag` of a pull that commits an offset and may wait. */
const COMMITS_AND_WAITS = 3
const SUBSCRIPTION_VERSION = 1

export const SIGNER = newCredentials('application')

export interface CountedWorkload extends Workload {
  /** Default: one topic with the workload's name. */
  readonly topicsOf?: (name: string) => string[]
  /** Runs on a group with access control, which knows `SIGNER`. */
  readonly isSigned?: boolean
  /** Names the same workload at the leader. The clients of this one connect to a follower. */
  readonly forwards?: string
}

export const STOCK_WORKLOADS: readonly CountedWorkload[] = [
  { name: 'grpc-stock', messagesPerStep: MESSAGES, open: grpcStock, topicsOf },
  { name: 'grpc-forwarded', messagesPerStep: MESSAGES, open: grpcStock, topicsOf, forwards: 'grpc-stock' },
  { name: 'grpc-connections', messagesPerStep: CONNECTIONS, open: grpcConnections },
  { name: 'classic-stock', messagesPerStep: MESSAGES, open: classicStock, topicsOf, isSigned: true },
]

function topicsOf(name: string): string[] {
  return Array.from({ length: TOPICS }, (_, n) => `${name}-${n}`)
}

async function grpcStock({ endpoint }: Member, group: string, messages: number): Promise<Client> {
  const topics = topicsOf(group)
  const producer = await grpcProducer(endpoint, topics, messages)
  const consumer = new RawClient(endpoint)
  const consume = async (topic: string): Promise<void> => {
    for (let left = messages / TOPICS; left > 0;) {
      const received = await consumer.receive(topic, group)
      if (received.code !== Code.OK) throw new Error(`a receive failed with ${received.code}`)
      const acks = await Promise.all(received.messages.map((one) => consumer.ack(topic, group, [one])))
      for (const { status } of acks)
        if (status?.code !== Code.OK) throw new Error(`an acknowledgement failed: ${status?.message}`)
      left -= acks.length
    }
  }
  return {
    step: () => producer.step().then(() => Promise.all(topics.map(consume))),
    close: () => [producer, consumer].forEach((client) => client.close()),
  }
}

async function grpcConnections({ endpoint }: Member, topic: string, messages: number): Promise<Client> {
  const open = (): Promise<Client> => grpcProducer(endpoint, [topic], 1, { bodyBytes: SMALL_BODY_BYTES })
  const producers = await Promise.all(Array.from({ length: messages }, open))
  return {
    step: () => Promise.all(producers.map(({ step }) => step())),
    close: () => producers.forEach(({ close }) => close()),
  }
}

async function classicStock({ endpoint }: Member, group: string, messages: number): Promise<Client> {
  const topics = topicsOf(group)
  const producer = await RemotingClient.connect(endpoint, { user: SIGNER })
  const consumer = await RemotingClient.connect(endpoint, { user: SIGNER })
  await succeeded(consumer.request({ code: RequestCode.HEART_BEAT, body: heartbeatOf(group, topics) }))
  const queues = Array.from({ length: QUEUES }, (_, queueId) =>
    topics.map((topic) => ({ topic, queueId, next: waitingPull(consumer, group, topic, queueId) })),
  ).flat()
  const step = (): Promise<unknown> => {
    const growing = queues.splice(0, messages)
    queues.push(...growing)
    return Promise.all(
      growing.flatMap(({ topic, queueId, next }) => [
        succeeded(sendClassic(producer, topic, queueId)),
        next(),
      ]),
    )
  }
  return { step, close: () => [producer, consumer].forEach((client) => client.close()) }
}

/** Keeps a pull waiting on the queue. The returned function awaits one message, and commits it with the next pull. */
function waitingPull(
  client: RemotingClient,
  consumerGroup: string,
  topic: string,
  queueId: number,
): () => Promise<void> {
  const pull = (offset: number): Promise<Command> => {
    const fields = {
      consumerGroup,
      topic,
      queueId,
      queueOffset: offset,
      commitOffset: offset,
      maxMsgNums: 32,
      sysFlag: COMMITS_AND_WAITS,
      suspendTimeoutMillis: 15_000,
      subVersion: SUBSCRIPTION_VERSION,
      expressionType: 'TAG',
    }
    const response = client.request({ code: RequestCode.PULL_MESSAGE, fields })
    // The last pull is never awaited, and fails when the connection closes.
    response.catch(() => undefined)
    return response
  }
  let consumed = 0
  let waiting = pull(consumed)
  return async () => {
    await succeeded(waiting)
    waiting = pull(++consumed)
  }
}

function heartbeatOf(groupName: string, topics: readonly string[]): Buffer {
  const filter = { subString: '*', expressionType: 'TAG', subVersion: SUBSCRIPTION_VERSION }
  const consumer = {
    groupName,
    consumeType: 'CONSUME_PASSIVELY',
    messageModel: 'CLUSTERING',
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    subscriptionDataSet: topics.map((topic) => ({ topic, ...filter })),
  }
  return Buffer.from(JSON.stringify({ clientID: 'bench', producerDataSet: [], consumerDataSet: [consumer] }))
}

async function succeeded(response: Promise<Command>): Promise<void> {
  const { code, remark } = await response
  if (code !== ResponseCode.SUCCESS) throw new Error(`a classic call failed with ${code}: ${remark}`)
}
