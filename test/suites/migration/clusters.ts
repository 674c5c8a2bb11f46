/** What the tests of `migrate` do to either cluster, with plain Remoting requests. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { cliProgram, type CliResult, tryCli } from '../../../harness/clients/cli.ts'
import { track } from '../../../harness/processes.ts'
import { eventually } from '../../../harness/wait.ts'
import { Peer } from '../../../src/ops/migrate/peer.ts'
import { RequestCode } from '../../../src/frontends/classic/codes.ts'
import { type MessageRecord, propertiesOf } from '../../../src/frontends/classic/message/record-reader.ts'
import type { ClientSecurity } from '../../../src/rpc/client-security.ts'

/** Apache RocketMQ discards an open transaction that was born before its retention time. */
export const BORN_MS = Date.now() - 600_000

export class Broker extends Peer {
  constructor(address: string, security: ClientSecurity = {}) {
    super(address, [address], security)
  }

  async createTopic(topic: string, queues: number, perm = 6): Promise<void> {
    const counts = { readQueueNums: queues, writeQueueNums: queues }
    const fields = {
      topic,
      defaultTopic: 'TBW102',
      ...counts,
      perm,
      topicFilterType: 'SINGLE_TAG',
      order: false,
    }
    await this.call({ code: RequestCode.UPDATE_AND_CREATE_TOPIC, fields })
  }

  async createGroup(groupName: string, settings: object = {}): Promise<void> {
    const body = Buffer.from(JSON.stringify({ groupName, retryMaxTimes: 5, ...settings }))
    await this.call({ code: RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, body })
  }

  /** `id` is also the start of the body. */
  async send(
    topic: string,
    queueId: number,
    id: string,
    more: Record<string, string | number> = {},
  ): Promise<void> {
    const properties = Object.entries({ UNIQ_KEY: id, TAGS: 'paid', KEYS: `k ${id}`, città: 'Köln', ...more })
      .map(([name, value]) => `${name}\u0001${value}\u0002`)
      .join('')
    const fields = {
      a: 'shop',
      b: topic,
      c: 'TBW102',
      d: 4,
      e: queueId,
      f: 0,
      g: BORN_MS,
      h: 7,
      i: properties,
      j: 0,
    }
    await this.callOnce({ code: RequestCode.SEND_MESSAGE_V2, fields, body: Buffer.from(id.padEnd(200, '.')) })
  }

  async commit(consumerGroup: string, topic: string, queueId: number, commitOffset: number): Promise<void> {
    await this.call({
      code: RequestCode.UPDATE_CONSUMER_OFFSET,
      fields: { consumerGroup, topic, queueId, commitOffset },
    })
  }

  /** A negative level asks for a dead letter. */
  async sendBack(group: string, { commitLogOffset }: MessageRecord, delayLevel: number): Promise<void> {
    const fields = {
      group,
      originTopic: 'any',
      offset: commitLogOffset,
      delayLevel,
      unitMode: false,
      maxReconsumeTimes: 16,
    }
    await this.callOnce({ code: RequestCode.CONSUMER_SEND_MSG_BACK, fields })
  }

  /** Makes this connection a consumer of the group. */
  async join(groupName: string, topic: string): Promise<void> {
    const consumer = {
      groupName,
      consumeType: 'CONSUME_PASSIVELY',
      messageModel: 'CLUSTERING',
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
      subscriptionDataSet: [{ topic, subString: '*', expressionType: 'TAG', subVersion: 1 }],
    }
    const body = Buffer.from(
      JSON.stringify({ clientID: 'tester', producerDataSet: [], consumerDataSet: [consumer] }),
    )
    await this.call({ code: RequestCode.HEART_BEAT, body })
  }

  async leave(consumerGroup: string): Promise<void> {
    await this.call({ code: RequestCode.UNREGISTER_CLIENT, fields: { clientID: 'tester', consumerGroup } })
  }

  /** With a group: those from its position on. */
  async records(topic: string, queueId: number, group?: string): Promise<MessageRecord[]> {
    const queue = { topic, queueId }
    const { start, end } = await this.range(queue)
    const position = group === undefined ? undefined : await this.position(group, queue)
    const records = []
    for await (const record of this.read(queue, { start: position ?? start, end })) records.push(record)
    return records
  }

  async ids(topic: string, queueId: number, group?: string): Promise<string[]> {
    return (await this.records(topic, queueId, group)).map(idOf)
  }

  /** Waits until the queue ends at `end` or later. */
  async reaches(topic: string, queueId: number, end: number): Promise<void> {
    await eventually(async () => {
      if ((await this.range({ topic, queueId })).end < end) throw new Error(`${topic} has not reached ${end}`)
    })
  }
}

export function idOf(record: MessageRecord): string {
  return propertiesOf(record).get('UNIQ_KEY') ?? ''
}

/** What a copy must keep. */
export function kept(record: MessageRecord): object {
  const { flag, bornMs, bornAddress, reconsumeTimes, body } = record
  const properties = ['UNIQ_KEY', 'TAGS', 'KEYS', 'città', 'RETRY_TOPIC'].map((name) =>
    propertiesOf(record).get(name),
  )
  return {
    flag,
    bornMs,
    bornAddress: bornAddress.toString('hex'),
    reconsumeTimes,
    body: body.toString(),
    properties,
  }
}

/** The exit code and the JSON report of a run. */
export async function migrate(args: readonly string[]) {
  return reportOf(await tryCli(['migrate', '--json', ...args]))
}

/** Like `migrate`, but the run stands still during `fault`, which starts as soon as `isFarEnough` resolves. */
export async function interruptedRun(
  args: readonly string[],
  isFarEnough: () => Promise<boolean>,
  fault: () => Promise<void>,
) {
  const child = track(spawn(process.execPath, [cliProgram(), 'migrate', '--json', ...args]))
  const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')])
  while (child.exitCode === null && !(await isFarEnough()));
  const wasRunning = child.kill('SIGSTOP')
  await fault()
  child.kill('SIGCONT')
  const [stdout, stderr, [code]] = await ended
  if (!wasRunning) throw new Error(`migrate ended before the fault: ${stdout}${stderr}`)
  return reportOf({ code, stdout, stderr })
}

function reportOf({ code, stdout, stderr }: CliResult) {
  if (!stdout.includes('"counts"')) throw new Error(`migrate printed no report: ${stdout}${stderr}`)
  return { code, ...JSON.parse(stdout) }
}

/** Starts a run, and kills it as soon as `isFarEnough` resolves. */
export async function killedRun(args: readonly string[], isFarEnough: () => Promise<boolean>): Promise<void> {
  const child = spawn(process.execPath, [cliProgram(), 'migrate', ...args], { stdio: 'ignore' })
  const exited = once(child, 'exit')
  try {
    while (child.exitCode === null && !(await isFarEnough()));
  } finally {
    child.kill('SIGKILL')
    await exited
  }
}
