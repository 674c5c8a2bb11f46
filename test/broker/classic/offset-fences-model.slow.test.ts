/** Pulling consumers bring the offsets that a lost history has given them, and must get all the messages that it lacked. */
import { afterEach, expect, test, vi } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { STALE_OFFSETS_MS } from '../../../src/broker/machine/classic/subscriptions.ts'
import { LogStore } from '../../../src/dledger/log/log-store.ts'
import { writeFailovers } from '../../../src/dledger/membership/failover-history.ts'
import { DLedgerServer } from '../../../src/dledger/server.ts'
import { requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'
import { storedFor } from '../../support/stored.ts'

const QUEUE = { topic: 't', queueId: 0 }
/** Offsets below this one mean the same in every history. */
const COMMON = 2
const END = 6
const TERMS = { filter: ALL_MESSAGES, messagesMax: 2, pollUntilMono: 0, signal: new AbortController().signal }
const STATUS = Object.getOwnPropertyDescriptor(DLedgerServer.prototype, 'status')

afterEach(() => void vi.restoreAllMocks())

/** One queue of a broker group that fails over. */
class Site {
  sim: SimBroker
  readonly #failovers = []
  #options = {}
  /** The lone member of the simulation has no peers and writes no configurations, so the test supplies both. */
  readonly #configurations = []
  standbyMatchIndex = 1

  constructor(sim: SimBroker) {
    this.sim = sim
    const peers = () => [{ peer: 2, state: 'probe', matchIndex: this.standbyMatchIndex, silentTicks: 0 }]
    vi.spyOn(DLedgerServer.prototype, 'status', 'get').mockImplementation(function (this: unknown) {
      return { ...STATUS.get.call(this), peers: peers() }
    })
    vi.spyOn(LogStore.prototype, 'configurations', 'get').mockReturnValue(this.#configurations)
  }

  async fill(count: number): Promise<void> {
    for (let n = 0; n < count; n++) {
      const stored = storedFor(
        { messageId: `${this.sim.log.lastIndex}` },
        {},
        'body',
        this.sim.broker.storeTime(),
      )
      const request = { ...QUEUE, count: 1, messages: [stored], bytes: stored.length }
      await this.sim.finish(
        this.sim.broker.classic.send({ ...request, messageTypes: new Set([1]), liteTopics: new Set() }),
      )
    }
    await this.sim.run(1_500, 500)
  }

  /** `voters` are those before the failover, and member 1 is its source. */
  async failOver(voters: readonly number[]): Promise<void> {
    await this.sim.send('other', ['the last entry is later than the last message'])
    const { lastIndex } = this.sim.log
    const formerClusterId = this.#failovers.at(-1)?.clusterId ?? 'c'
    const clusterId = `c.r${this.#failovers.length + 1}-0123abcd`
    const log = { runs: [{ first: 0, term: 0 }], lastIndex }
    const details = { highestId: 1, members: [] }
    this.#failovers.push({ formerClusterId, clusterId, sourceId: 1, log, floor: 0, term: 1, details })
    await writeFailovers(this.sim.disk, this.#failovers)
    this.#options = { clusterId, foundedAt: lastIndex }
    this.#configurations.push({
      index: lastIndex,
      configuration: { voters, votersOutgoing: [], learners: [] },
    })
    await this.elect()
    await this.sim.run(1_500, 500)
  }

  /** A member that joined after the failovers has the log, but neither `foundedAt` nor `failovers.json`. */
  async electNewcomer(): Promise<void> {
    await writeFailovers(this.sim.disk, [])
    this.#options = { clusterId: this.#failovers.at(-1).clusterId }
    await this.elect()
  }

  async outlastFence(): Promise<void> {
    await this.sim.run(STALE_OFFSETS_MS + 20_000, 20_000)
    await this.sim.send('other', ['the next leader counts the time since the last entry as an outage'])
  }

  async elect(): Promise<void> {
    this.sim.crash(new Prng(1))
    this.sim = await SimBroker.start({ ...this.#options, after: this.sim })
  }
}

/** As the Java client: after `moved` it drops the messages that it holds, and after any answer it continues at the given offset. */
class Consumer {
  readonly received = new Set<number>()
  readonly #site: Site
  readonly #who: { group: string; peer: string; connection?: string; isDetached?: boolean }
  /** The messages from here to `next` are pulled and not consumed. */
  consumed: number
  next: number

  constructor(site: Site, group: string, peer: string, consumed: number, next: number) {
    this.#site = site
    this.#who = { group, peer, ...(group === 'broadcast' && { connection: peer, isDetached: true }) }
    this.consumed = consumed
    this.next = next
    for (let offset = 0; offset < Math.min(next, COMMON); offset++) this.received.add(offset)
  }

  /** Returns the next offset. */
  async pullAt(offset: number): Promise<number> {
    const { sim } = this.#site
    const request = { ...QUEUE, ...this.#who, ...TERMS, offset }
    return (await sim.finish(sim.broker.classic.pull(request))).nextOffset
  }

  async commit(isOfPull = false): Promise<void> {
    const { sim } = this.#site
    const request = { ...QUEUE, ...this.#who, requestKey: requestKey(), offset: this.consumed, isOfPull }
    await sim.finish(sim.broker.classic.commitOffset(request)).catch((error) => {
      expect(error.code).toBe('ILLEGAL_OFFSET')
    })
  }

  /** Pulls up to the end, and returns the offsets that it has skipped. */
  async drain(): Promise<number[]> {
    const { sim } = this.#site
    for (let pulls = 0, last = -1; last !== this.next; pulls++) {
      expect(pulls).toBeLessThan(2 * END)
      last = this.next
      const result = await sim.finish(
        sim.broker.classic.pull({ ...QUEUE, ...this.#who, ...TERMS, offset: last }),
      )
      if (result.status === 'moved')
        for (const offset of this.received) if (offset >= this.consumed) this.received.delete(offset)
      for (const { offset } of result.messages) this.received.add(offset)
      this.next = result.nextOffset
    }
    return Array.from({ length: END }, (_, offset) => offset).filter((offset) => !this.received.has(offset))
  }
}

const [STANDBY, VOTER] = [[2], [1]]
/** Each fills the queue from `COMMON` to `END`. */
const HISTORIES: Record<string, (site: Site) => Promise<void>> = {
  'one failover': async (site) => {
    await site.failOver(STANDBY)
    await site.fill(4)
  },
  'two failovers, the second just before the fence of the first ends': async (site) => {
    await site.failOver(STANDBY)
    await site.fill(2)
    await site.sim.run(STALE_OFFSETS_MS - 20_000, 20_000)
    await site.failOver(STANDBY)
    await site.fill(2)
    await site.sim.run(60_000, 20_000)
  },
  'a failover of the active site, after the other site had branched off': async (site) => {
    await site.fill(2)
    await site.failOver(VOTER)
    await site.fill(2)
  },
  'a failover of the active site, and another just before its fence ends': async (site) => {
    await site.fill(2)
    await site.failOver(VOTER)
    await site.sim.run(STALE_OFFSETS_MS - 20_000, 20_000)
    await site.failOver(STANDBY)
    await site.fill(2)
    await site.sim.run(60_000, 20_000)
  },
  'a failover and the election of a member that joined later': async (site) => {
    await site.failOver(STANDBY)
    await site.fill(4)
    await site.electNewcomer()
  },
  'a long stay at the other site': async (site) => {
    site.standbyMatchIndex = 0
    await site.failOver(STANDBY)
    await site.fill(4)
    await site.outlastFence()
    await site.electNewcomer()
  },
  'a repeated failover': async (site) => {
    await site.failOver(STANDBY)
    await site.fill(2)
    await site.outlastFence()
    await site.failOver(VOTER)
    await site.fill(2)
  },
}

/** The committed and the pulled offset of a consumer, on either side of the forks at 2 and 4. */
const POSITIONS = [2, 3, 4, 5].flatMap((next) =>
  [...new Set([1, 2, next])].map((consumed) => [consumed, next]),
)

/** Each of `groups` has committed offset 1 in the common history. */
async function siteAfter(history: string, groups: readonly string[]): Promise<Site> {
  const site = new Site(await SimBroker.start())
  for (const topic of ['t', 'other']) await site.sim.finish(site.sim.admin.createTopic(topic, 1, 1))
  await site.fill(COMMON)
  for (const group of groups) await new Consumer(site, group, 'early', 1, 1).commit()
  await HISTORIES[history](site)
  return site
}

test.each(Object.keys(HISTORIES))('no consumer skips a message after %s', async (history) => {
  const ways: Record<string, (consumer: Consumer, peer: Consumer) => Promise<unknown>> = {
    pulls: async () => undefined,
    commits: (consumer) => consumer.commit(),
    commitsInPull: (consumer) => consumer.commit(true),
    followsPeer: async (consumer, peer) => {
      await peer.drain()
      peer.consumed = COMMON
      await peer.commit()
      await consumer.commit()
    },
  }
  const cases = Object.keys(ways).flatMap((way) =>
    POSITIONS.map(([consumed, next]) => ({ way, consumed, next, group: `${way}-${consumed}-${next}` })),
  )
  const site = await siteAfter(history, ['broadcast', ...cases.map(({ group }) => group)])
  const skipping: string[] = []
  const check = async (name: string, consumer: Consumer): Promise<void> => {
    if ((await consumer.drain()).length > 0) skipping.push(name)
  }
  for (const { way, consumed, next, group } of cases) {
    const consumer = new Consumer(site, group, 'a', consumed, next)
    await ways[way](consumer, new Consumer(site, group, 'b', 1, 1))
    await check(group, consumer)
  }
  for (const [consumed, next] of POSITIONS) {
    const name = `${consumed}-${next}`
    await check(`broadcast-${name}`, new Consumer(site, 'broadcast', name, consumed, next))
    await check(`new-${name}`, new Consumer(site, `new-${name}`, name, consumed, next))
  }
  expect(skipping).toEqual([])
})

test('a commit below the fork does not end the fence for the next leader', async () => {
  const site = await siteAfter('one failover', ['g'])
  const consumer = new Consumer(site, 'g', 'a', 0, 4)
  await consumer.commit()
  await site.elect()
  expect(await consumer.drain()).toEqual([])
})

test('a corrected consumer commits what it has pulled', async () => {
  const site = await siteAfter('one failover', ['g'])
  const consumer = new Consumer(site, 'g', 'a', 4, 4)
  await consumer.drain()
  consumer.consumed = END
  await consumer.commit()
  expect(await site.sim.finish(site.sim.broker.classic.getOffset('g', QUEUE))).toBe(END)
})

test('a broadcasting consumer repeats nothing from before a fork whose fence has ended', async () => {
  const site = await siteAfter('one failover', ['broadcast'])
  await site.sim.run(STALE_OFFSETS_MS + 20_000, 20_000)
  await site.failOver(STANDBY)
  const consumer = new Consumer(site, 'broadcast', 'a', END, END)
  consumer.received.clear()
  await consumer.drain()
  expect([consumer.next, consumer.received.size]).toEqual([END, 0])
})

test('a consumer of an unknown branch returns to the stored offset', async () => {
  const site = new Site(await SimBroker.start())
  for (const topic of ['t', 'other']) await site.sim.finish(site.sim.admin.createTopic(topic, 1, 1))
  await site.fill(END)
  await new Consumer(site, 'g', 'early', 1, 1).commit()
  await site.failOver(STANDBY)
  const consumer = new Consumer(site, 'g', 'a', 4, 4)
  await consumer.commit()
  expect(await consumer.drain()).toEqual([])
})

test('a repeated failover sends a broadcasting consumer back to the first fork, and no further', async () => {
  const site = await siteAfter('a repeated failover', ['broadcast'])
  expect(await new Consumer(site, 'broadcast', 'a', END, END).pullAt(END)).toBe(COMMON)
})

test('a broadcasting consumer is corrected although only the other site had its group', async () => {
  const site = await siteAfter('one failover', [])
  expect(await new Consumer(site, 'broadcast', 'a', 4, 4).drain()).toEqual([])
})

test('while the other site is absent, a consumer that has shown a valid offset seeks forward', async () => {
  const site = await siteAfter('a long stay at the other site', ['g'])
  const [valid, stale] = [new Consumer(site, 'g', 'a', 1, 1), new Consumer(site, 'g', 'b', 5, 5)]
  expect([await valid.pullAt(1), await valid.pullAt(5)]).toEqual([3, END])
  expect([await stale.pullAt(5), await stale.pullAt(1), await stale.pullAt(5)]).toEqual([1, 3, 1])
  for (let half = 0; half < 2; half++) {
    await stale.pullAt(1)
    await site.sim.run(STALE_OFFSETS_MS / 2 + 20_000, 20_000)
  }
  expect(await stale.pullAt(5)).toBe(END)
})

test('while the other site is absent, a new consumer starts at the end that it has asked for', async () => {
  const site = await siteAfter('a long stay at the other site', ['broadcast'])
  const end = await site.sim.finish(site.sim.broker.queueReads.queryOffset(QUEUE, 'end', 'a'))
  const pullAtEnd = (peer: string) => new Consumer(site, 'broadcast', peer, end, end).pullAt(end)
  expect([await pullAtEnd('a'), await pullAtEnd('b')]).toEqual([END, COMMON])
})

test('while the other site is absent, an end that was asked for minutes ago is not trusted', async () => {
  const site = await siteAfter('a long stay at the other site', ['broadcast'])
  const end = await site.sim.finish(site.sim.broker.queueReads.queryOffset(QUEUE, 'end', 'a'))
  await site.sim.run(120_000, 20_000)
  expect(await new Consumer(site, 'broadcast', 'a', end, end).pullAt(end)).toBe(COMMON)
})

test('the fence outlasts the return of the other site by its usual time, and stays ended', async () => {
  const site = await siteAfter('a long stay at the other site', ['g'])
  site.standbyMatchIndex = 1
  await site.sim.run(60_000, 20_000)
  expect(await new Consumer(site, 'g', 'a', 5, 5).pullAt(5)).toBe(1)
  await site.outlastFence()
  site.standbyMatchIndex = 0
  await site.elect()
  expect(await new Consumer(site, 'g', 'b', 5, 5).pullAt(5)).toBe(END)
})

test.each([
  ['g', 4, 1],
  ['g', END + 3, 1],
  ['new', 4, COMMON],
])('a gRPC consumer of group %s returns from offset %i to %i', async (group, stale, safe) => {
  const { sim } = await siteAfter('one failover', [])
  const { queueReads } = sim.broker
  const who = { ...QUEUE, group, clientId: 'a' }
  const commit = (offset: number) =>
    sim.finish(queueReads.updateOffset({ ...who, requestKey: requestKey(), offset }))
  const pull = (offset: number) => sim.finish(queueReads.pull({ ...who, ...TERMS, offset }))
  if (group === 'g') await commit(1)
  await expect(commit(stale)).rejects.toMatchObject({ code: 'ILLEGAL_OFFSET' })
  expect(await pull(stale)).toEqual({ messages: [], nextOffset: safe })
  expect((await pull(safe)).nextOffset).toBe(safe + 2)
  await commit(safe + 2)
  expect((await pull(safe + 2)).messages).toHaveLength(2)
})
