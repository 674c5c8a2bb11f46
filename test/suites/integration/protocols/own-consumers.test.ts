/** The consumers of this project's clients in a cluster: the groups that they create, and how they are listed. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { JoinedGroups } from '../../../../harness/joined-groups.ts'
import { type Client, connect } from '../../../../src/client/index.ts'
import { MessagingClient } from '../../../../src/client/tools/messaging.ts'

/** Shorter than the time for which a silent consumer stays listed. */
const WAIT = { timeout: 20_000, interval: 100 }
const KEYS = ['a', 'b', 'c', 'd']

let cluster: JoinedGroups

beforeAll(async () => {
  cluster = await JoinedGroups.start({})
})

afterAll(() => cluster?.close())

async function open(): Promise<Client> {
  const client = await connect({ endpoints: [cluster.member(0).endpoint], onError: () => {} })
  onTestFinished(() => client.close())
  return client
}

const admin = (name: string, request: object) => cluster.member(0).admin.call(name, request)
const json = async (...words: string[]) => JSON.parse(await cluster.cli(0, ...words, '--json'))
const listed = async (group: string) => (await json('client', 'list', '--group', group)).clients

describe.each([
  { topic: 'remote', brokerGroups: ['broker-b'] },
  { topic: 'both', brokerGroups: ['broker-a', 'broker-b'] },
])('a FIFO topic on $brokerGroups', ({ topic, brokerGroups }) => {
  beforeAll(async () => {
    await admin('CreateTopic', { name: topic, messageType: 2, queueCount: 2, brokerGroups })
    const client = await connect({ endpoints: [cluster.member(0).endpoint] })
    for (let n = 0; n < 3; n++)
      for (const key of KEYS) await client.send(topic, { body: `${key}${n}`, messageGroup: key })
    await client.close()
  })

  test('run handles the message groups of an automatic group concurrently and each in order', async () => {
    const group = `${topic}-run`
    const started: string[] = []
    const stop = new AbortController()
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    const run = (await open()).consumer({ topic, group }).run(
      (message) => {
        if (started.push(message.text()) === 3 * KEYS.length) stop.abort()
        return released
      },
      { concurrency: 16, signal: stop.signal },
    )
    await vi.waitFor(() => expect(started.toSorted()).toEqual(KEYS.map((key) => `${key}0`)), WAIT)
    release()
    await run
    for (const key of KEYS)
      expect(started.filter((body) => body.startsWith(key))).toEqual([0, 1, 2].map((n) => key + n))
  })

  test("the CLI's client gets only the first message of each message group", async () => {
    const client = new MessagingClient([cluster.member(0).endpoint])
    onTestFinished(() => client.close())
    const request = { topic, group: `${topic}-cli`, messagesMax: 32, waitMs: 5_000, invisibleMs: 30_000 }
    const places = (await client.receive(request)).map(({ body }) => String.fromCharCode(body.at(-1)))
    expect(new Set(places)).toEqual(new Set(['0']))
  })

  test('a consumer is listed after a receive, until its own client closes', async () => {
    const group = `${topic}-listed`
    const [one, other] = [await open(), await open()]
    for (const client of [one, other]) await client.consumer({ topic, group }).receive({ waitMs: 500 })
    const consumer = { kind: 'simple', protocol: 'grpc', group, subscriptions: [{ topic, expression: '*' }] }
    expect(await listed(group)).toMatchObject([consumer, consumer])
    await one.close()
    await vi.waitFor(async () => expect(await listed(group)).toHaveLength(1), WAIT)
    const { findings } = await json('group', 'why', group)
    expect(findings.map(({ cause }) => cause)).not.toContain('no-consumer')
    expect((await admin('DeleteGroup', { name: group })).warnings.join()).toContain('1 connected client')
  })

  test('the command of group why orders an unordered group', async () => {
    const group = `${topic}-unordered`
    const client = await open()
    await admin('CreateGroup', { name: group, unordered: true })
    await client.consumer({ topic, group }).receive()
    const unordered = async (name: string) =>
      (await json('group', 'why', name)).findings.filter(({ cause }) => cause === 'unordered')
    const [{ commands }, ...others] = await unordered(group)
    expect(others).toEqual([])
    await cluster.cli(0, .../ (group .*?) --endpoints/.exec(commands[0])[1].split(' '))
    expect(await unordered(group)).toEqual([])
  })
})
