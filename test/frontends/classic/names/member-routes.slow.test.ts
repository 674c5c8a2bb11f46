/** A member as the name server of two broker groups of three members. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Clock } from '../../../../src/base/ports.ts'
import type { EntryCall } from '../../../../src/frontends/classic/api.ts'
import { bodyOf, commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { MemberRoutes } from '../../../../src/frontends/classic/names/member-routes.ts'
import { routeHandlers } from '../../../../src/frontends/classic/names/route-handlers.ts'
import type { Calls } from '../../../../src/routing/calls/calls.ts'
import type { RegisterRequest } from '../../../../src/rpc/generated/namesrv-types.ts'
import { registration } from '../../../namesrv/made-up.ts'
import { silentLogger as logger } from '../../../namesrv/silent-logger.ts'

const GROUPS = new Map(['a', 'b'].map((group) => [group, [1, 2, 3]]))
const clock = {
  mono: () => Date.now(),
  timer: (ms: number, run: () => void) => {
    const timer = setTimeout(run, ms)
    return () => clearTimeout(timer)
  },
} as Clock

beforeEach(() => void vi.useFakeTimers({ now: 0 }))
afterEach(() => void vi.useRealTimers())

class Cluster {
  readonly topics = ['t']
  readonly silent = new Set<string>()
  readonly slow = new Set<string>()
  readonly unavailable = new Set<string>()
  /** Also the id of each group's leader. */
  term = 1
  callCount = 0
  registrationCount = 0
  isClosed = false
  readonly logger = { ...logger, warn: vi.fn() }
  readonly #served = new Map<string, (known: string) => unknown>()
  readonly #handlers = [...GROUPS].flatMap(([group, ids]) =>
    ids.flatMap((id) => routeHandlers(this.#open(group, id), this.logger)),
  )

  /** The addresses of broker id 0 that member a1 answers with, or the code of its failure. */
  async masters(topic: string): Promise<unknown> {
    const [answer] = await Promise.all([this.ask(topic), vi.runAllTimersAsync()])
    return answer
  }

  async ask(topic: string, brokerId = 0, fields = {}): Promise<unknown> {
    const call = { connection: { close: () => (this.isClosed = true) } } as unknown as EntryCall
    try {
      const reply = await this.#handlers[0]?.handle(
        call,
        commandOf({ code: 105, version: 513, fields: { topic, ...fields } }),
      )
      if (reply?.code !== 0) return reply?.code
      const route = JSON.parse(bodyOf(reply).toString()) as { brokerDatas: { brokerAddrs: string[] }[] }
      return route.brokerDatas.map(({ brokerAddrs }) => brokerAddrs[brokerId])
    } catch (error) {
      return error instanceof BrokerError ? error.code : error
    }
  }

  #open(group: string, id: number): MemberRoutes {
    const calls = {
      serve: (_: unknown, handler: (known: string) => unknown) => this.#served.set(`${group}${id}`, handler),
      toMember: async (_: unknown, to: number, known: string, options: { group: string }) => {
        this.callCount++
        const name = `${options.group}${to}`
        if (this.slow.has(name)) await new Promise((resolve) => void setTimeout(resolve, 2_000))
        return this.silent.has(name) ? new Promise(() => undefined) : this.#served.get(name)?.(known)
      },
    } as unknown as Calls
    return new MemberRoutes({
      links: { calls, isAvailable: (name) => !this.unavailable.has(name) },
      groups: () => GROUPS,
      registration: () => this.#registration(group, id),
      changeCount: () => this.term + this.topics.length,
      clock,
      logger,
    })
  }

  #registration(group: string, id: number): RegisterRequest {
    this.registrationCount++
    return registration(id, {
      group,
      term: this.term,
      leaderId: this.term,
      topics: id === this.term ? this.topics.map((name) => ({ name, messageType: 1, queueCount: 4 })) : [],
      classic: {
        address: `${group}${id}`,
        stableAddress: '',
        aliasAddress: '',
        leaving: false,
        unreachableIds: [],
        autoCreateTopics: false,
        autoCreateGroups: false,
        draining: false,
        consumerGroups: [],
      },
    })
  }
}

test('a route has the leader of every group, and a new topic has one at once', async () => {
  const cluster = new Cluster()
  expect(await cluster.masters('new')).toBe(17)
  cluster.topics.push('new')
  expect(await cluster.masters('new')).toEqual(['a1', 'b1'])
})

test('routes follow an election although the former leader is silent', async () => {
  const cluster = new Cluster()
  await cluster.masters('t')
  cluster.silent.add('b1')
  cluster.term = 2
  vi.advanceTimersByTime(1_000)
  expect(await cluster.masters('t')).toEqual(['a2', 'b2'])
})

test('a running group is never left out, and a group that is down does not block the others', async () => {
  const cluster = new Cluster()
  cluster.silent.add('b1')
  expect(await cluster.masters('t')).toBe('NO_LEADER')
  cluster.unavailable.add('b')
  expect(await cluster.masters('t')).toEqual(['a1'])
  expect(cluster.isClosed).toBe(false)
})

test('an isolated member sends the client to its next address', async () => {
  const cluster = new Cluster()
  await cluster.masters('t')
  cluster.unavailable.add('a').add('b')
  expect(await cluster.masters('t')).toBe('NO_LEADER')
  expect(cluster.isClosed).toBe(true)
})

test('queries share their calls, and an unchanged registration is sent again only to renew it', async () => {
  const cluster = new Cluster()
  await Promise.all([...Array.from({ length: 100 }, () => cluster.ask('missing')), vi.runAllTimersAsync()])
  expect(cluster).toMatchObject({ callCount: 12, registrationCount: 6 })
  vi.advanceTimersByTime(600_000)
  expect(await cluster.masters('t')).toEqual(['a1', 'b1'])
})

test('a silent member gets no second call while the first is pending', async () => {
  const cluster = new Cluster()
  cluster.silent.add('b3')
  await cluster.masters('missing')
  expect(cluster.callCount).toBe(6 + 5)
})

test('a follower that answers too late for one route is in the next', async () => {
  const cluster = new Cluster()
  cluster.slow.add('b2')
  for (const expected of [undefined, 'b2']) {
    const [addresses] = await Promise.all([cluster.ask('t', 2), vi.runAllTimersAsync()])
    expect(addresses).toEqual(['a2', expected])
  }
})

test('a client in zone mode gets every broker group, and the member warns once', async () => {
  const cluster = new Cluster()
  const all = await cluster.masters('t')
  const zoned = { __ZONE_MODE: 'true', __ZONE_NAME: 'east' }
  expect([await cluster.ask('t', 0, zoned), await cluster.ask('t', 0, zoned)]).toEqual([all, all])
  expect(cluster.logger.warn.mock.calls).toEqual([[{ zone: 'east' }, expect.stringContaining('zone mode')]])
})
