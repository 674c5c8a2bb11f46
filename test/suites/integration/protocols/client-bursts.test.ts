/** Concurrent calls of the public client in a cluster of two broker groups with access control. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Client, ClientOptions } from '../../../../src/client/index.ts'
import { connect } from '../../../../src/client/index.ts'
import { TestCluster } from '../../browser/support/cluster.ts'

let cluster: TestCluster
let options: ClientOptions
let client: Client

beforeAll(async () => {
  cluster = await TestCluster.start({
    groups: 2,
    members: 1,
    auth: true,
    config: { namespaces: { isolate: true }, topics: { autoCreate: true } },
  })
  const credentials = await cluster.createUser('shop', { '*': ['All'] })
  options = { endpoints: cluster.group.endpoints, credentials, namespace: 'shop', timeoutMs: 120_000 }
  client = await connect(options)
})

afterAll(async () => {
  await client.close()
  await cluster.close()
})

function times<T>(count: number, make: (n: number) => T): T[] {
  return Array.from({ length: count }, (_, n) => make(n))
}

test('a burst with one signal is stored in the order of its message groups, and handled in that order, without a warning', async () => {
  const warnings: Error[] = []
  const warn = (warning: Error): void => void warnings.push(warning)
  process.on('warning', warn)
  onTestFinished(() => void process.off('warning', warn))
  await client.admin.createTopic('accounts', { type: 'FIFO' })
  await client.admin.createGroup('books', { fifo: true, from: 'earliest' })
  const [count, groups] = [3_000, 100]
  const stop = new AbortController()
  const { signal } = stop
  await Promise.all(
    times(count, (n) => client.send('accounts', { body: `${n}`, messageGroup: `${n % groups}` }, { signal })),
  )
  const handled = times(groups, (): number[] => [])
  let total = 0
  await client.consumer({ topic: 'accounts', group: 'books', invisibleMs: 600_000 }).run(
    async (message) => {
      const n = Number(message.text())
      // A later message of the same group that ran beside this one would finish first.
      if (n % 7 === 0) await new Promise(setImmediate)
      handled[n % groups]?.push(n)
      if (++total === count) stop.abort()
    },
    { concurrency: 64, signal },
  )
  expect(handled).toEqual(times(groups, (group) => times(count / groups, (n) => n * groups + group)))
  expect(warnings).toEqual([])
})

test('a repeated send is stored once, whichever sends share its request', async () => {
  await client.admin.createTopic('repeats')
  const send = (n: number) => client.send('repeats', { body: 'x', messageId: `id-${n}` })
  const first = await Promise.all(times(200, send))
  const again = await Promise.all(times(200, (n) => send(199 - n)))
  expect(again.toReversed()).toEqual(first)
  expect((await client.admin.describeTopic('repeats')).messages).toBe(200)
})

test('a refused send fails alone, and each send of a request needs its permission', async () => {
  await client.admin.createTopic('plain')
  const outcomesOf = async (sender: Client) => {
    const sends = [{ body: 'a' }, { body: 'b', delayMs: 1 }, { body: 'c' }].map((one) =>
      sender.send('plain', one),
    )
    return (await Promise.allSettled(sends)).map((one) =>
      one.status === 'fulfilled' ? one.value.status : `${one.reason.code} ${one.reason.outcome}`,
    )
  }
  expect(await outcomesOf(client)).toEqual(['stored', 'BAD_REQUEST none', 'stored'])
  const stranger = await cluster.createUser('stranger', { 'Topic:other': ['Pub'] })
  for (const credentials of [stranger, { ...stranger, secretKey: 'wrong' }, undefined]) {
    await using other = await connect({ ...options, credentials })
    expect(await outcomesOf(other)).toEqual(times(3, () => 'UNAUTHENTICATED none'))
  }
})

test('a burst creates its topic', async () => {
  await Promise.all(times(2_000, () => client.send('created', { body: 'x' })))
  expect((await client.admin.describeTopic('created')).messages).toBe(2_000)
})
