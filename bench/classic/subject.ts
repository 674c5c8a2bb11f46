/** What the classic benchmarks need from a system under test, and the Remoting calls that are the same for all. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import type { Command, Request } from '../../src/remoting/codec/command.ts'
import { decodeFrame, encodeFrame, frameBytesAt, PREFIX_BYTES } from '../../src/remoting/codec/frame.ts'
import { RequestCode } from '../../src/remoting/codes.ts'
import { sleep } from '../children.ts'

const QUEUES = 8
const READ_AND_WRITE = 6
const CALL_MS_MAX = 10_000
const WAIT_MS_MAX = 180_000
const POLL_MS = 250

/** A running name server and one broker group. Nodes are numbered from 0. */
export interface Subject {
  readonly name: string
  readonly nameServer: string
  /** The current process of each node. */
  processes(): readonly ChildProcess[]
  /** Waits until all nodes serve and the routes name the leader, and returns that node. */
  leader(): Promise<number>
  /** Returns when every node and the name server know the topic. */
  createTopic(topic: string): Promise<void>
  transferLeadership(): Promise<void>
  /** Starts a node whose process has exited. */
  restart(node: number): void
  close(): Promise<void>
}

/** Makes one call on a new connection. */
export async function call(address: string, request: Request): Promise<Command> {
  const [host = '', port] = address.split(':')
  const socket = connect({ host, port: Number(port), signal: AbortSignal.timeout(CALL_MS_MAX) })
  socket.write(encodeFrame(request, 1, 0, 'json'))
  let bytes = Buffer.alloc(0)
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk as Buffer])
    if (bytes.length >= PREFIX_BYTES && bytes.length >= frameBytesAt(bytes, 0)) return decodeFrame(bytes)
  }
  throw new Error(`${address} closed the connection`)
}

/** Like `call`, but returns the body as text, and rejects unless the call succeeded. */
export async function query(address: string, request: Request): Promise<string> {
  const { code, remark, body } = await call(address, request)
  if (code !== 0) throw new Error(`${address} answered request ${request.code} with ${code}: ${remark}`)
  return Buffer.from(body).toString()
}

/** The broker addresses that the name server lists, by broker id. */
export async function registeredBrokers(nameServer: string): Promise<Map<number, string>> {
  const text = await query(nameServer, { code: RequestCode.GET_BROKER_CLUSTER_INFO })
  // The ids may be bare numbers, which JSON does not allow.
  const pairs = [...text.matchAll(/"?(\d+)"?:"([\d.]+:\d+)"/g)]
  return new Map(pairs.map(([, id, address = '']) => [Number(id), address]))
}

/** Creates a topic of eight queues at `leader`, and waits until `brokers` and the name server know it. */
export async function createTopicAt(
  leader: string,
  brokers: readonly string[],
  nameServer: string,
  topic: string,
): Promise<void> {
  const queues = { readQueueNums: QUEUES, writeQueueNums: QUEUES, perm: READ_AND_WRITE }
  const fields = { topic, ...queues, defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG', order: false }
  await eventually(() => query(leader, { code: RequestCode.UPDATE_AND_CREATE_TOPIC, fields }))
  for (const broker of brokers) {
    await eventually(() => query(broker, { code: RequestCode.GET_TOPIC_CONFIG, fields: { topic } }))
  }
  await routed(nameServer, topic)
}

/** Waits until the name server has a route for the topic. */
export async function routed(nameServer: string, topic: string): Promise<void> {
  await eventually(() => query(nameServer, { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields: { topic } }))
}

/** Repeats `attempt` until it succeeds. After three minutes it rejects with the last error. */
export async function eventually<T>(attempt: () => Promise<T>): Promise<T> {
  const end = performance.now() + WAIT_MS_MAX
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (performance.now() > end) throw error
      await sleep(POLL_MS)
    }
  }
}

/** Sends SIGTERM, and waits until the process has exited. */
export async function terminate(child: ChildProcess): Promise<void> {
  const exited = once(child, 'exit', { signal: AbortSignal.timeout(WAIT_MS_MAX) })
  child.kill('SIGTERM')
  await exited
}
