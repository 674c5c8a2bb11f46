/** A topic that is forwarded while leaders are killed: the other one has each message once. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import { SLOW_WAIT } from '../../../../harness/wait.ts'
import { MessagingClient } from '../../../../src/client/tools/messaging.ts'
import { PullClient } from '../../../support/clients/pull-client.ts'
import { cli } from '../programs.ts'

const KILLS = 3
const SENT_BEFORE = 5_000
const BATCH = 200

let group: Group

beforeAll(async () => {
  group = await Group.start()
})

afterAll(async () => {
  await group.close()
})

async function json(...args: readonly string[]): Promise<Record<string, unknown>> {
  const { code, text } = await cli(...args, '--json', '-e', group.endpoints.join(','))
  expect(code, text).toBe(0)
  return JSON.parse(text) as Record<string, unknown>
}

interface Forward {
  readonly waiting: number
  readonly forwarded: number
}

/** Everything that the queues of a topic hold. */
async function bodiesOf(topic: string, queues: number): Promise<string[]> {
  const client = new PullClient(group.endpoints)
  const bodies: string[] = []
  for (let queueId = 0; queueId < queues; queueId++) {
    const end = await client.queryOffset({ topic, queueId }, 'end')
    for (let offset = 0; offset < end;) {
      const pulled = await client.pull({ topic, queueId, group: 'g', offset, messagesMax: 32, waitMs: 0 })
      bodies.push(...pulled.messages.map(({ body }) => Buffer.from(body).toString()))
      offset = pulled.nextOffset
    }
  }
  client.close()
  return bodies
}

test('each message comes once, whichever members lead meanwhile', async () => {
  await group.member(1).admin.createTopic('orders', 4)
  await group.member(1).admin.createTopic('orders2', 8)
  const client = new MessagingClient(group.endpoints)
  const expected: string[] = []
  const send = async (): Promise<void> => {
    const bodies = Array.from({ length: BATCH }, (_, i) => `m${expected.length + i}`)
    await client.send(
      'orders',
      bodies.map((body) => ({ body: Buffer.from(body) })),
    )
    expected.push(...bodies)
  }
  while (expected.length < SENT_BEFORE) await send()
  await json('topic', 'forward', 'orders', 'orders2')
  for (let kill = 0; kill < KILLS; kill++) {
    const leader = await group.healthy()
    for (let i = 0; i < 5; i++) await send()
    await leader.signal('SIGKILL')
    for (let i = 0; i < 5; i++) await send()
    leader.start()
  }
  await group.healthy()
  const status = async (): Promise<Forward | undefined> =>
    ((await json('topic', 'forwards'))['forwards'] as Forward[])[0]
  await expect.poll(status, SLOW_WAIT).toMatchObject({ waiting: 0, forwarded: expected.length })
  expect((await bodiesOf('orders2', 8)).toSorted()).toEqual(expected.toSorted())
  await json('topic', 'forward', 'orders', 'orders2', '--stop')
  expect(await json('topic', 'forwards')).toEqual({ forwards: [] })
  await client.close()
})
