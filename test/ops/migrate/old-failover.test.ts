import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { RequestCode } from '../../../src/frontends/classic/codes.ts'
import type { OldCluster } from '../../../src/ops/migrate/old-cluster.ts'
import { withStableMasters } from '../../../src/ops/migrate/old-failover.ts'
import { rocketmqServer } from './rocketmq-server.ts'

const DLEDGER = 'enableDLegerCommitLog=true\ndLegerGroup=raft\ndLegerPeers=n0-a:1;n1-b:1;n2-c:1'

async function replica(offsets: object = { 0: 0 }, topic = 'orders') {
  const state = { address: '', isUp: true, config: 'brokerRole=SYNC_MASTER' }
  state.address = await rocketmqServer((code) => {
    const body = {
      [RequestCode.GET_ALL_TOPIC_CONFIG]: {
        topicConfigTable: { [topic]: { readQueueNums: 2, writeQueueNums: 2, perm: 6 } },
      },
      [RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG]: { subscriptionGroupTable: { audit: {} } },
      [RequestCode.GET_CONSUME_STATS]: { offsetTable: {} },
      [RequestCode.GET_ALL_CONSUMER_OFFSET]: { offsetTable: { 'orders@audit': offsets } },
    }[code]
    return state.isUp ? { code: 0, body: Buffer.from(JSON.stringify(body) ?? state.config) } : undefined
  })
  return state
}

/** `listed` has the addresses by broker name and id. `onProgress` stands for what happens while the run waits. */
async function cluster(listed: Record<string, Record<number, string>>) {
  const nameServer = await rocketmqServer(() => {
    const entries = Object.entries(listed).map(([name, brokerAddrs]) => [name, { cluster: 'c', brokerAddrs }])
    return { code: 0, body: Buffer.from(JSON.stringify({ brokerAddrTable: Object.fromEntries(entries) })) }
  })
  const address = { nameServers: [nameServer], cluster: undefined, security: {} }
  const read: string[] = []
  const run = (
    pass: (old: OldCluster) => unknown,
    onProgress: (text: string) => void = () => {},
    electionMsMax?: number,
  ) =>
    withStableMasters(
      address,
      onProgress,
      async (old) => {
        read.push(...old.brokers.flatMap(({ peer }) => peer.addresses))
        await pass(old)
        return old
      },
      electionMsMax,
    )
  return { run, read }
}

test('a pass is repeated on the new master, although the former master still answers', async () => {
  const [a, b] = [await replica(), await replica()]
  const listed = { a: { 0: a.address, 1: b.address } }
  const { run, read } = await cluster(listed)
  await run(() => (listed.a = { 0: b.address, 1: a.address }))
  expect(read).toEqual([a.address, b.address])
})

test('a pass that fails with its master is repeated after the election', async () => {
  const [a, b] = [await replica(), await replica()]
  const listed: Record<string, Record<number, string>> = { a: { 0: a.address, 1: b.address } }
  const { run, read } = await cluster(listed)
  await run(
    async ({ brokers }) => {
      if (a.isUp) listed['a'] = { 1: b.address }
      a.isUp = false
      await brokers[0].peer.call({ code: RequestCode.GET_BROKER_CONFIG })
    },
    (text) => void (text.startsWith('Waiting') && (listed['a'] = { 0: b.address })),
  )
  expect(read).toEqual([a.address, b.address])
})

test.each([{ config: 'brokerRole=SLAVE' }, { isUp: false }])(
  'a master that the name server still lists is not read: %o',
  async (change) => {
    const [a, b] = [Object.assign(await replica(), change), await replica()]
    const listed = { a: { 0: a.address, 1: b.address } }
    const { run, read } = await cluster(listed)
    await run(
      () => {},
      () => void (listed.a = { 0: b.address, 1: a.address }),
    )
    expect(read).toEqual([b.address])
  },
)

test('the offsets and topics that a new master has not fetched are kept', async () => {
  const [a, b] = [await replica({ 0: 10, 1: 10 }, 'recent'), await replica({ 0: 4, 1: 12 })]
  const listed = { a: { 0: a.address } }
  const { run } = await cluster(listed)
  const { brokers, topics } = await run(() => (listed.a = { 0: b.address }))
  expect([...(brokers[0].positions.get('orders')?.get('audit')?.values() ?? [])]).toEqual([10, 12])
  expect([...topics]).toEqual(['orders', 'recent'])
})

test('a broker that disappears during a pass is not left out', async () => {
  const listed: Record<string, Record<number, string>> = {
    a: { 0: (await replica()).address },
    b: { 0: (await replica()).address },
  }
  const { run } = await cluster(listed)
  await expect(run(() => delete listed['b'], undefined, 0)).rejects.toThrow('no longer knows b')
})

test('a run ends if masters keep changing, and after one pass if it fails for another reason', async () => {
  const [a, b] = [await replica(), await replica()]
  const listed = { a: { 0: a.address, 1: b.address } }
  const { run, read } = await cluster(listed)
  await expect(run(() => Promise.reject(new BrokerError('FORBIDDEN', 'refused')))).rejects.toThrow('refused')
  expect(read).toHaveLength(1)
  await expect(run(() => (listed.a = { 0: listed.a[1], 1: listed.a[0] }))).rejects.toThrow('failed 5 times')
})

test('DLedger members with different broker names are one broker, whichever leads', async () => {
  const [a, b, c] = [await replica(), await replica(), await replica()]
  for (const member of [a, b, c]) member.config = DLEDGER
  const listed: Record<string, Record<number, string>> = {
    a: { 0: a.address },
    b: { 2: b.address },
    c: { 3: c.address },
  }
  const { run, read } = await cluster(listed)
  const { brokers } = await run(() => {
    delete listed['a']
    listed['b'] = { 0: b.address }
  })
  expect([brokers.map(({ name }) => name), read]).toEqual([['raft'], [a.address, b.address]])

  c.config = DLEDGER.replace('a:1', 'a:2')
  await expect(run(() => {}, undefined, 0)).rejects.toThrow('the old broker c has no master')
})

test('a change of the master does not hide a bug in the pass', async () => {
  const [a, b] = [await replica(), await replica()]
  const listed = { a: { 0: a.address, 1: b.address } }
  const { run, read } = await cluster(listed)
  const pass = (): never => {
    listed.a = { 0: b.address, 1: a.address }
    throw new TypeError('a bug')
  }
  await expect(run(pass)).rejects.toThrow('a bug')
  expect(read).toEqual([a.address])
})
