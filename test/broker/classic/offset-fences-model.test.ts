/** Classic consumers bring the offsets that a lost history has given them, and must get all the messages that it lacked. */
import { expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { STALE_OFFSETS_MS } from '../../../src/broker/machine/classic/subscriptions.ts'
import { writeFailovers } from '../../../src/dledger/membership/failover-history.ts'
import { requestKey, SimBroker } from '../../support/sim-broker.ts'
import { storedFor } from '../../support/stored.ts'

const QUEUE = { topic: 't', queueId: 0 }
/** Offsets below this one mean the same in every history. */
const COMMON = 2
const END = 6

/** One queue of a broker group that fails over. */
class Site {
  sim: SimBroker
  readonly #failovers = []
  #options = {}

  constructor(sim: SimBroker) {
    this.sim = sim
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
    await this.elect()
    // The lone member of the simulation writes no configurations.
    const configurations = [{ index: 1, configuration: { voters, votersOutgoing: [], learners: [] } }]
    Object.defineProperty(this.sim.log, 'configurations', { value: configurations })
    await this.sim.run(1_500, 500)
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
    const terms = {
      filter: ALL_MESSAGES,
      messagesMax: 2,
      pollUntilMono: 0,
      signal: new AbortController().signal,
    }
    for (let pulls = 0, last = -1; last !== this.next; pulls++) {
      expect(pulls).toBeLessThan(2 * END)
      last = this.next
      const result = await sim.finish(
        sim.broker.classic.pull({ ...QUEUE, ...this.#who, ...terms, offset: last }),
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
