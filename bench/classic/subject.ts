/** What the classic benchmarks need from a system under test, and the Remoting calls that are the same for all. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { query, routed } from '../../harness/clients/classic-calls.ts'
import { eventually } from '../../harness/wait.ts'
import { RequestCode } from '../../src/frontends/classic/codes.ts'

const QUEUES = 8
const READ_AND_WRITE = 6
const WAIT_MS_MAX = 180_000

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

/** Sends SIGTERM, and waits until the process has exited. */
export async function terminate(child: ChildProcess): Promise<void> {
  const exited = once(child, 'exit', { signal: AbortSignal.timeout(WAIT_MS_MAX) })
  child.kill('SIGTERM')
  await exited
}
