/** What one call leaves behind, told so that it is seen through another call when the leader is dead. */
import { randomBytes } from 'node:crypto'
import type { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import type { Answer, Caller } from './caller.ts'

export const MESSAGING = 'apache.rocketmq.v2.MessagingService'
export const APACHE_ADMIN = 'apache.rocketmq.v2.Admin'
export const ADMIN = 'dledger.v1.Admin'
export const QUERY = 'dledger.v1.Query'

/** The group, and what stories need beside it. */
export interface World {
  readonly group: Group
  /** Who leads now and is killed between the two parts. */
  readonly leader: Member
  /** The one that the first part asks, and the one that the second part asks; both live on. */
  readonly first: Member
  readonly second: Member
  readonly nameServer: string
}

/** The second part, after the leader's death. It throws when what it sees is not what was done. */
export type Observe = (calls: Caller, world: World) => Promise<void>

export interface Story {
  /** What holds. */
  readonly claim: string
  /** The calls whose effect is seen, by `package.Service/Name`. */
  readonly covers: readonly string[]
  /** Does it at one node, and says how it is seen at another one. */
  readonly act: (calls: Caller, world: World) => Promise<Observe>
}

/** Makes a topic with one queue, so that the place of a message is known. */
export async function newTopic(calls: Caller, name: string, more: object = {}): Promise<void> {
  await calls.ask(`${ADMIN}/CreateTopic`, { name, queueCount: 1, ...more })
}

/** Makes a group that reads from the beginning. */
export async function newGroup(calls: Caller, name: string, more: object = {}): Promise<void> {
  await calls.ask(`${ADMIN}/CreateGroup`, { name, start: 'earliest', ...more })
}

export interface ToSend {
  readonly body: string
  readonly system?: object
  readonly properties?: Readonly<Record<string, string>>
}

/** Sends one message; its entry in the answer. */
export async function send(calls: Caller, topic: string, message: ToSend): Promise<Answer> {
  return (await calls.ask(`${MESSAGING}/SendMessage`, sendRequest(topic, message))).entries[0]
}

export function sendRequest(topic: string, message: ToSend): object {
  const systemProperties = {
    messageId: `01${randomBytes(16).toString('hex').toUpperCase()}`,
    messageType: 1,
    bodyEncoding: 1,
    bornHost: 'test',
    bornTimestamp: { seconds: 1, nanos: 0 },
    ...message.system,
  }
  const one = {
    topic: { name: topic },
    userProperties: message.properties ?? {},
    systemProperties,
    body: Buffer.from(message.body),
  }
  return { messages: [one] }
}

/** All messages of queue 0 from an offset on. */
export async function pulled(calls: Caller, topic: string, offset = 0): Promise<readonly Answer[]> {
  const items = await calls.collect(`${MESSAGING}/PullMessage`, {
    group: { name: 'puller' },
    messageQueue: { topic: { name: topic }, id: 0 },
    offset,
    batchSize: 32,
    filterExpression: { type: 1, expression: '*' },
    longPollingTimeout: { seconds: 1, nanos: 0 },
  })
  return messagesOf(items)
}

/** Takes messages for a group. */
export async function received(
  calls: Caller,
  topic: string,
  group: string,
  invisibleS = 300,
): Promise<readonly Answer[]> {
  const items = await calls.collect(`${MESSAGING}/ReceiveMessage`, {
    group: { name: group },
    messageQueue: { topic: { name: topic }, id: -1 },
    filterExpression: { type: 1, expression: '*' },
    batchSize: 32,
    invisibleDuration: { seconds: invisibleS, nanos: 0 },
    longPollingTimeout: { seconds: 5, nanos: 0 },
  })
  return messagesOf(items)
}

/** The handle of a message that was received, with the names that calls want beside it. */
export function held(topic: string, group: string, message: Answer): object {
  const { messageId, receiptHandle } = message.systemProperties
  return { group: { name: group }, topic: { name: topic }, receiptHandle, messageId }
}

export function bodies(messages: readonly Answer[]): string[] {
  return messages.map(({ body, bodyText }) => bodyText ?? String(body))
}

function messagesOf(items: readonly Answer[]): readonly Answer[] {
  return items.filter(({ message }) => message).map(({ message }) => message)
}
