import { describe, expect, test, vi } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import type {
  ClassicMember,
  ClassicMessage,
  ClassicPullResult,
  ClassicSendResult,
} from '../../../src/broker/classic/classic-operations.ts'
import { GRPC_IDLE_MS } from '../../../src/broker/classic/group-protocols.ts'
import { reconsumeTimesOf } from '../../../src/broker/classic/retry-message.ts'
import { groupLags } from '../../../src/health/metrics/group-lag-families.ts'
import { measureLags } from '../../../src/health/metrics/lag-families.ts'
import { TotalLag } from '../../../src/health/monitor/total-lag.ts'
import type { Readiness } from '../../../src/broker/consume/receive/watchers.ts'
import { TIME_TO_LIVE_PROPERTY } from '../../../src/broker/consume/settle/time-to-live.ts'
import { drainProgress } from '../../../src/broker/groups/drain-progress.ts'
import { STALE_OFFSETS_MS } from '../../../src/broker/machine/classic/subscriptions.ts'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import type { SendRequest } from '../../../src/broker/leader-port.ts'
import type { Command } from '../../../src/broker/machine/commands.ts'
import { sentCount } from '../../../src/broker/machine/dedupe/send-command.ts'
import { encodeCommand, MESSAGE_TYPE_DELAY, plainPolicy } from '../../../src/broker/machine/index.ts'
import { readStoredHeader } from '../../../src/broker/machine/queue/stored-message.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { unaskedTransactions } from '../../../src/health/status/member/describe-member.ts'
import { draftMessage, sendBytes, systemOf } from '../../frontends/grpc/support/facade-world.ts'
import {
  delayed,
  half,
  message,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import { storedFor } from '../../support/stored.ts'
import { countingScheduler } from '../../support/simulated/scheduler.ts'

const LEVELS_MS = [100, 200, 300, 400]
const RETRY = '%RETRY%g'
const DEAD = '%DLQ%g'

/** A broker with topic `orders` of two queues, and calls for consumer group `g`. */
class World {
  sim: SimBroker

  private constructor(sim: SimBroker) {
    this.sim = sim
  }

  static async start(options: SimBrokerOptions = {}, messageType = 1): Promise<World> {
    const world = new World(await SimBroker.start(options))
    await world.propose({ type: 'createTopic', name: 'orders', messageType, queueCount: 2 })
    return world
  }

  get classic(): SimBroker['broker']['classic'] {
    return this.sim.broker.classic
  }

  get index(): number {
    return this.sim.broker.machine.appliedIndex
  }

  async lag(): Promise<number | undefined> {
    const { machine } = this.sim.broker
    return groupLags(machine.groups(), await measureLags(machine, countingScheduler())).find(
      ({ group }) => group === 'g',
    )?.lag
  }

  async propose(command: Command): Promise<void> {
    await this.sim.finish(this.sim.broker.log.propose(encodeCommand(command)))
  }

  /** A new term, after `outageMs` without a leader. */
  async restart(options: SimBrokerOptions = {}, outageMs = 0): Promise<void> {
    expect(this.sim.broker.machine.faults()).toEqual([])
    this.sim.crash(new Prng(1))
    this.sim.clock.advance(outageMs)
    this.sim = await SimBroker.start({ ...options, after: this.sim })
  }

  /** Continues as a group that was restored from a backup of the present state. Returns the options of its starts. */
  async restore(): Promise<SimBrokerOptions> {
    await this.wait(1_500)
    const options = { foundedAt: this.sim.log.lastIndex }
    await this.restart(options, 3_600_000)
    return options
  }

  async recreate(): Promise<void> {
    await this.propose({ type: 'deleteTopic', name: 'orders' })
    await this.propose({ type: 'createTopic', name: 'orders', messageType: 1, queueCount: 2 })
  }

  wait(ms: number): Promise<void> {
    return this.sim.run(ms, ms > 3_000 ? 500 : 50)
  }

  async send(request: SendRequest, queueId = 0): Promise<ClassicSendResult> {
    const [result] = await this.sim.finish(this.classic.send({ ...request, queueId }))
    if (result === undefined) throw new Error('a send has a result')
    return result
  }

  /** Messages that name their topic, as those of clients do. */
  async fill(...bodies: string[]): Promise<void> {
    for (const body of bodies) {
      const stored = storedFor({ messageId: body }, {}, body, this.sim.broker.storeTime())
      await this.send({ ...message('orders', body), messages: [stored], bytes: stored.byteLength })
    }
  }

  /** With a `connection`, as a broadcasting consumer. */
  pull(offset: number, topic = 'orders', queueId = 0, connection?: string): Promise<ClassicPullResult> {
    const rest = {
      connection,
      isDetached: connection !== undefined,
      filter: ALL_MESSAGES,
      messagesMax: 32,
      pollUntilMono: 0,
      signal: new AbortController().signal,
    }
    return this.sim.finish(this.classic.pull({ group: 'g', topic, queueId, offset, ...rest }))
  }

  async first(offset: number, topic = 'orders'): Promise<ClassicMessage> {
    const [found] = (await this.pull(offset, topic)).messages
    if (found === undefined) throw new Error(`${topic} has no message at ${offset}`)
    return found
  }

  commit(offset: number, topic = 'orders'): Promise<void> {
    return this.sim.finish(
      this.classic.commitOffset({ requestKey: requestKey(), group: 'g', topic, queueId: 0, offset }),
    )
  }

  offset(): Promise<number | undefined> {
    return this.sim.finish(this.classic.getOffset('g', { topic: 'orders', queueId: 0 }))
  }

  sendBack({ token }: { readonly token: bigint }, delayLevel = 0, key = requestKey()): Promise<string> {
    const rest = { delayLevelsMs: LEVELS_MS, maxReconsumeTimes: 2 }
    const sent = this.classic.sendBack({ requestKey: key, group: 'g', token, delayLevel, ...rest })
    return this.sim.finish(sent.then(({ target }) => target))
  }

  join(clientId = 'a', expression = '*', version = 1, isBroadcasting = false): Promise<void> {
    const subscription = { topic: 'orders', expressionType: 'TAG', expression, version }
    return this.sim.finish(
      this.classic.register('g', { ...memberOf(clientId), isBroadcasting }, [subscription]),
    )
  }

  leave(clientId = 'a'): Promise<void> {
    return this.sim.finish(this.classic.unregister('g', clientId))
  }

  async lock(clientId: string, ...queueIds: number[]): Promise<number[]> {
    const queues = queueIds.map((queueId) => ({ topic: 'orders', queueId }))
    const granted = await this.sim.finish(this.classic.lock({ group: 'g', clientId, queues }))
    return granted.map(({ queueId }) => queueId)
  }

  async reset(value: number): Promise<void> {
    const request = { requestKey: requestKey(), group: 'g', topic: 'orders', to: 'offset', value, queueId: 0 }
    await this.sim.finish(this.sim.broker.offsetReset.reset(request))
  }

  watch(ms: number): Promise<Readiness> {
    const { broker, clock } = this.sim
    const terms = { invisibleMs: 30_000, autoRenew: false, messagesMax: 32, filter: ALL_MESSAGES }
    const caller = { requestKey: requestKey(), clientId: 'client', signal: new AbortController().signal }
    const request = { group: 'g', topic: 'orders', pollUntilMono: clock.mono() + ms, ...terms, ...caller }
    return broker.receivers.watchers.watch(request)
  }

  receive(messagesMax = 32): ReturnType<SimBroker['receive']> {
    return this.sim.finish(this.sim.receive({ topic: 'orders', messagesMax }))
  }
}

function memberOf(clientId: string): ClassicMember {
  const settings = { consumeType: 'CONSUME_PASSIVELY', consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' }
  return {
    clientId,
    address: '10.0.0.1:1',
    language: 'JAVA',
    version: 513,
    isBroadcasting: false,
    ...settings,
  }
}

function bodiesOf(messages: readonly { readonly stored: Uint8Array }[]): string[] {
  return messages.map(({ stored }) => {
    const { headerBytes = 0, bodyStart = 0, bodyLength = 0 } = readStoredHeader(stored) ?? {}
    return Buffer.from(stored).toString('utf8', headerBytes + bodyStart, headerBytes + bodyStart + bodyLength)
  })
}

describe('sends', () => {
  test.each([1, 2, 3, 4, 127])(
    'plain, delayed and half messages reach the chosen queue of a topic of type %i',
    async (type) => {
      const world = await World.start({}, type)
      const plain = await world.send(message('orders', 'plain'), 1)
      await world.send(delayed('orders', 'late', world.sim.broker.now() + 2_000), 1)
      const open = await world.send(half('orders', 'half'), 1)
      await world.restart()
      expect(world.classic.topicOfToken(open.token)).toBe('orders')
      await world.sim.finish(world.classic.endTransaction(open.token, 'commit'))
      await world.wait(2_500)
      expect(bodiesOf((await world.pull(0, 'orders', 1)).messages)).toEqual(['plain', 'half', 'late'])
      expect(await world.sim.finish(world.classic.message(plain.token))).toMatchObject({
        queueId: 1,
        offset: 0,
      })
    },
  )

  test('a forwarded repeat is stored once, also while the group drains and refuses new messages', async () => {
    const world = await World.start()
    const { token } = await world.send(message('orders', 'one'))
    const members = [{ id: 1, peer: 'h:1', client: 'h:2' }]
    const group = { name: 'broker-a', clusterId: 'c', state: 'draining', members } as const
    await world.propose({ type: 'setBrokerGroup', group, isOwn: true })
    expect(await world.send(message('orders', 'one'))).toMatchObject({ token, repeated: true })
    await expect(world.send(message('orders', 'two'))).rejects.toMatchObject({ code: 'WRONG_BROKER_GROUP' })
  })

  test('concurrent ones keep their order and get their own results, also beside a refused one', async () => {
    const world = await World.start()
    const sendAll = (...sends: [SendRequest, number][]): Promise<string[]> =>
      world.sim.finish(
        Promise.all(
          sends.map(([request, queueId]) =>
            world.classic.send({ ...request, queueId }).then(
              (results) => results.map((sent) => `${sent.queueId}:${sent.offset}`).join(),
              (error: { code: string }) => error.code,
            ),
          ),
        ),
      )
    const to = (body: string, queueId = 0): [SendRequest, number] => [message('orders', body), queueId]
    const proposals = vi.spyOn(world.sim.broker.log, 'propose')
    const results = await sendAll(to('a'), to('x', 9), to('b'), to('c', 1), to('d', 1), to('e'))
    expect(results).toEqual(['0:0', 'BAD_REQUEST', '0:1', '1:0', '1:1', '0:2'])
    expect(proposals.mock.calls.map(([command]) => sentCount(command)).filter(Boolean)).toEqual([3, 2])
    const members = [{ id: 1, peer: 'h:1', client: 'h:2' }]
    const group = { name: 'broker-a', clusterId: 'c', state: 'draining', members } as const
    await world.propose({ type: 'setBrokerGroup', group, isOwn: true })
    expect(await sendAll(to('b'), to('f'))).toEqual(['0:1', 'WRONG_BROKER_GROUP'])
  })

  test('concurrent ones with the same queue id are stored in their own topics', async () => {
    const world = await World.start()
    await world.propose({ type: 'createTopic', name: 'bills', messageType: 1, queueCount: 1 })
    const sends = ['orders', 'bills', 'orders'].map((topic, at) =>
      world.classic.send({ ...message(topic, String(at)), queueId: 0 }),
    )
    const results = await world.sim.finish(Promise.all(sends))
    expect(results.flat().map(({ offset }) => offset)).toEqual([0, 0, 1])
  })

  test('the repeat of an unapplied one gets its result although a new one beside it is refused', async () => {
    const { sim, classic } = await World.start()
    const send = (body: string, queueId = 0): Promise<unknown> =>
      classic.send({ ...message('orders', body), queueId }).then(
        ([sent]) => sent?.offset,
        (error: { code: string }) => error.code,
      )
    const members = [{ id: 1, peer: 'h:1', client: 'h:2' }]
    const group = { name: 'broker-a', clusterId: 'c', state: 'draining', members } as const
    const original = send('a')
    // The original is proposed in a microtask, before the group starts to drain.
    await Promise.resolve()
    void sim.broker.log.propose(encodeCommand({ type: 'setBrokerGroup', group, isOwn: true }))
    const results = await sim.finish(Promise.all([original, send('a'), send('b')]))
    expect(results).toEqual([0, 0, 'WRONG_BROKER_GROUP'])
  })

  test('a restored group refuses them until it has rejoined its cluster', async () => {
    const world = await World.start({ clusterId: 'restored' })
    const group = {
      clusterId: 'c',
      state: 'active',
      members: [{ id: 1, peer: 'h:1', client: 'h:2' }],
    } as const
    await world.propose({ type: 'setBrokerGroup', group: { ...group, name: 'a' }, isOwn: true })
    await world.propose({ type: 'setBrokerGroup', group: { ...group, name: 'b' }, isOwn: false })
    const refusal = { code: 'WRONG_BROKER_GROUP', outcome: 'none' }
    await expect(world.send(message('orders', 'one'))).rejects.toMatchObject(refusal)
    await world.propose({
      type: 'setBrokerGroup',
      group: { ...group, name: 'a', clusterId: 'restored' },
      isOwn: true,
    })
    expect(await world.send(message('orders', 'one'))).toMatchObject({ offset: 0, repeated: false })
  })

  test('an unknown queue and a lite topic are refused', async () => {
    const world = await World.start()
    await expect(world.send(message('orders', 'x'), 2)).rejects.toThrow('has the queues 0 to 1, not 2')
    await expect((await World.start({}, 5)).send(message('orders', 'x'))).rejects.toThrow(
      'needs a gRPC client',
    )
  })

  test('an absent producer group neither uses up its checks nor holds up those of another', async () => {
    const check = (_topic: string, _id: string, stored: Uint8Array): Promise<boolean> =>
      Promise.resolve(bodiesOf([{ stored }])[0] === 'present')
    const world = await World.start({ relay: { check } })
    await world.send(half('orders', 'absent', 100))
    await world.send(half('orders', 'present', 200))
    await world.wait(1_500)
    expect([...world.sim.broker.machine.transactions()].map(({ checks }) => checks)).toEqual([0, 1])
    await world.sim.run(61_000, 500)
    expect(unaskedTransactions(world.sim.broker)).toMatchObject({
      problems: [],
      warnings: [{ topic: 'orders' }],
    })
  })
})

describe('send-back', () => {
  test('a message is retried after its delays with a rising count, and then becomes a dead letter', async () => {
    const world = await World.start()
    await world.fill('m')
    const [original, key] = [await world.first(0), requestKey()]
    expect([await world.sendBack(original, 0, key), await world.sendBack(original, 0, key)]).toEqual([
      'retry',
      'retry',
    ])
    expect((await world.pull(0, RETRY)).messages).toEqual([])
    await world.restart()
    await world.wait(500)
    expect((await world.pull(0, RETRY)).messages.map(({ stored }) => reconsumeTimesOf(stored))).toEqual([1])
    expect(await world.sendBack(await world.first(0, RETRY))).toBe('retry')
    await world.wait(500)
    expect(await world.sendBack(await world.first(1, RETRY))).toBe('dead')
    const dead = await world.first(0, DEAD)
    expect([bodiesOf([dead]), reconsumeTimesOf(dead.stored)]).toEqual([['m'], 3])
  })

  test('a redriven dead letter returns to the classic consumers with all its attempts', async () => {
    const world = await World.start()
    await world.fill('m')
    await world.sendBack(await world.first(0), -1)
    const { deadLetters } = world.sim.broker
    const until = await world.sim.finish(deadLetters.planRedrive('g', 10))
    expect(await world.sim.finish(deadLetters.redrive({ group: 'g', to: '', until }))).toMatchObject({
      moved: 1,
    })
    await world.wait(2_500)
    const { messages } = await world.pull(0, RETRY)
    expect([bodiesOf(messages), messages.map(({ stored }) => reconsumeTimesOf(stored))]).toEqual([['m'], [0]])
    expect(await world.lag()).toBe(1)
  })

  describe('with a time to live of 5 s', () => {
    async function start(delayMs = 0): Promise<World> {
      const world = await World.start({}, delayMs > 0 ? MESSAGE_TYPE_DELAY : 1)
      const nowMs = world.sim.broker.now()
      const deliveryTimestamp = { seconds: Math.floor((nowMs + delayMs) / 1000), nanos: 0 }
      const draft = draftMessage({
        body: Buffer.from('m'),
        userProperties: { [TIME_TO_LIVE_PROPERTY]: '5000' },
        systemProperties: systemOf(delayMs > 0 ? { deliveryTimestamp } : {}),
      })
      await world.send(cutSendRequest(sendBytes(draft), 'client', nowMs))
      await world.wait(delayMs + 500)
      return world
    }

    test('a retry expires', async () => {
      const world = await start()
      await world.sendBack(await world.first(0))
      await world.wait(6_000)
      expect(await world.pull(0, RETRY)).toMatchObject({ messages: [], nextOffset: 1 })
    })

    test('a retry of a delayed message expires 5 s after the delivery time', async () => {
      const world = await start(20_000)
      await world.sendBack(await world.first(0))
      await world.wait(500)
      expect(bodiesOf((await world.pull(0, RETRY)).messages)).toEqual(['m'])
      await world.wait(6_000)
      expect((await world.pull(0, RETRY)).messages).toEqual([])
    })

    test('a redriven dead letter does not expire, nor does its retry', async () => {
      const world = await start()
      await world.sendBack(await world.first(0), -1)
      await world.wait(6_000)
      const { deadLetters } = world.sim.broker
      const until = await world.sim.finish(deadLetters.planRedrive('g', 10))
      await world.sim.finish(deadLetters.redrive({ group: 'g', to: '', until }))
      await world.wait(2_500)
      await world.sendBack(await world.first(0, RETRY))
      await world.wait(500)
      expect(bodiesOf((await world.pull(0, RETRY)).messages)).toEqual(['m', 'm'])
    })

    test('a delayed retry that becomes a dead letter has no store time in the future', async () => {
      const world = await start()
      const [nowMs, delayMs] = [world.sim.broker.now(), 7_200_000]
      const deliveryTimestamp = { seconds: Math.floor((nowMs + delayMs) / 1000), nanos: 0 }
      const system = { messageType: MESSAGE_TYPE_DELAY, deliveryTimestamp }
      const stored = storedFor(system, { [TIME_TO_LIVE_PROPERTY]: '5000' }, 'm', nowMs)
      const retry = { group: 'g', stored, reconsumeTimes: 3, maxReconsumeTimes: 2, delayMs }
      await world.sim.finish(world.classic.sendRetry({ ...retry, requestKey: requestKey() }))
      const { messages } = await world.pull(0, DEAD)
      expect(messages.map((one) => readStoredHeader(one.stored)?.storedAtMs)).toEqual([nowMs])
    })

    test('a dead letter that its reader sends back does not expire', async () => {
      const world = await start()
      await world.sendBack(await world.first(0), -1)
      await world.wait(6_000)
      await world.sendBack(await world.first(0, DEAD))
      await world.wait(500)
      expect(bodiesOf((await world.pull(0, RETRY)).messages)).toEqual(['m'])
    })
  })

  test('a token that leads to no message is refused', async () => {
    const world = await World.start()
    for (const token of [-1n, 0n, (1n << 36n) + 5n, 2n << 61n, 1n << 63n]) {
      await expect(world.sendBack({ token })).rejects.toMatchObject({ code: 'OFFSET_NOT_FOUND' })
    }
  })

  test('in a cluster, a retry is stored only where its topic is, and a dead letter anywhere', async () => {
    const world = await World.start()
    const copiesOf = () => Promise.resolve({ copies: [], isComplete: true })
    const peers = { isJoined: true, copiesOf }
    world.sim.host.groupPeers = () => peers
    const retry = { group: 'g', stored: storedFor({}), maxReconsumeTimes: 2, delayMs: 0 }
    const send = (reconsumeTimes: number): Promise<string> =>
      world.sim
        .finish(world.classic.sendRetry({ ...retry, reconsumeTimes, requestKey: requestKey() }))
        .then(({ target }) => target)
    expect(await send(1)).toBe('retry')
    await world.propose({ type: 'deleteTopic', name: 'orders' })
    await expect(send(1)).rejects.toMatchObject({ code: 'WRONG_BROKER_GROUP' })
    expect(await send(3)).toBe('dead')
  })

  test.each([
    [3, 16, 3],
    [3, 30, 3],
    [20, 16, 20],
    [5, 2, 3],
    [17, 16, 17],
    [17, 30, 31],
  ])(
    'with %i attempts in the group and %i retries in the client, a message has %i attempts',
    async (attemptsMax, maxReconsumeTimes, attempts) => {
      const world = await World.start()
      await world.propose({
        type: 'createGroup',
        name: 'g',
        start: { from: 'default' },
        ...plainPolicy(attemptsMax),
      })
      await world.fill('poison')
      const request = { group: 'g', maxReconsumeTimes, delayLevel: 1, delayLevelsMs: [0], delayMs: 0 }
      const sentBack: string[] = []
      for (
        let { token } = await world.first(0);
        ;
        { token } = await world.first(sentBack.length - 1, '%RETRY%g')
      ) {
        const { target } = await world.sim.finish(
          world.classic.sendBack({ ...request, token, requestKey: requestKey() }),
        )
        if (sentBack.push(target) > attempts || target === 'dead') break
      }
      expect(sentBack.indexOf('dead') + 1).toBe(attempts)
      // A client whose send-back fails sends the retry itself.
      const sendRetry = async (reconsumeTimes: number) => {
        const retry = { ...request, stored: storedFor({}), reconsumeTimes, requestKey: requestKey() }
        return (await world.sim.finish(world.classic.sendRetry(retry))).target
      }
      expect([await sendRetry(attempts - 1), await sendRetry(attempts)]).toEqual(['retry', 'dead'])
    },
  )

  test('what an orderly consumer sends to its retry topic is a dead letter', async () => {
    const world = await World.start()
    const retry = { group: 'g', stored: storedFor({}), reconsumeTimes: 1, maxReconsumeTimes: 2, delayMs: 0 }
    const send = (): Promise<string> =>
      world.sim
        .finish(world.classic.sendRetry({ ...retry, requestKey: requestKey() }))
        .then(({ target }) => target)
    expect(await send()).toBe('retry')
    await world.lock('a', 0)
    expect(await send()).toBe('dead')
  })
})

describe('offsets', () => {
  test('an unchanged commit writes nothing, and a pull outside the queue is moved to the stored offset', async () => {
    const world = await World.start()
    await world.fill('a', 'b')
    expect(await world.offset()).toBeUndefined()
    await world.commit(1)
    const { index } = world
    await world.commit(1)
    expect([world.index, await world.offset(), await world.lag()]).toEqual([index, 1, 1])
    for (const offset of [9, -1]) {
      expect(await world.pull(offset)).toMatchObject({ status: 'moved', nextOffset: 1, maxOffset: 2 })
    }
    expect(await world.pull(9, 'orders', 0, 'host:1')).toMatchObject({ status: 'moved', nextOffset: 0 })
  })

  test('the commits of a live client do not undo a reset, even after a restart', async () => {
    const world = await World.start()
    await world.fill('a', 'b', 'c')
    await world.join()
    await world.commit(3)
    await world.reset(1)
    await world.restart()
    await world.commit(3)
    expect(await world.pull(3)).toMatchObject({ status: 'moved', nextOffset: 1 })
    expect(bodiesOf((await world.pull(1)).messages)).toEqual(['b', 'c'])
    await world.commit(0)
    expect(await world.lag()).toBe(2)
    await world.commit(2)
    expect(await world.offset()).toBe(2)
  })

  test('without members a reset does not block the next commit', async () => {
    const world = await World.start()
    await world.fill('a', 'b')
    await world.commit(2)
    await world.reset(1)
    await world.commit(0)
    expect(await world.offset()).toBe(0)
  })
})

describe('offsets from before a break', () => {
  const NEW = ['n0', 'n1', 'n2', 'n3', 'n4']

  test('a consumer of a topic that is created again gets every new message, even if the queue has outgrown its offset', async () => {
    const world = await World.start()
    await world.fill('a', 'b', 'c')
    await world.join()
    await world.commit(3)
    await world.recreate()
    await world.fill(...NEW)
    await world.restart()
    await expect(world.commit(3)).rejects.toMatchObject({ code: 'ILLEGAL_OFFSET' })
    expect([await world.pull(3), await world.lag()]).toMatchObject([{ status: 'moved', nextOffset: 0 }, 5])
    expect(bodiesOf((await world.pull(0)).messages)).toEqual(NEW)
    await world.commit(4)
    await world.restart()
    expect(bodiesOf((await world.pull(4)).messages)).toEqual(['n4'])
  })

  test('a consumer of a dead letter topic that is deleted gets every new dead letter', async () => {
    const world = await World.start()
    await world.fill('a', ...NEW)
    const subscription = { topic: DEAD, expressionType: 'TAG', expression: '*', version: 1 }
    await world.sendBack(await world.first(0), -1)
    await world.sim.finish(world.classic.register('g', memberOf('a'), [subscription]))
    await world.commit(1, DEAD)
    await world.propose({ type: 'deleteTopic', name: DEAD })
    for (const offset of [1, 2]) await world.sendBack(await world.first(offset), -1)
    expect(await world.pull(1, DEAD)).toMatchObject({ status: 'moved', nextOffset: 0 })
    expect((await world.pull(0, DEAD)).messages).toHaveLength(2)
  })

  test('a restored group that opens to clients late still redirects them, until its new messages are old', async () => {
    const world = await World.start()
    await world.fill('a', 'b')
    await world.commit(1)
    const restored = await world.restore()
    await world.sim.run(3 * STALE_OFFSETS_MS, 20_000)
    await world.fill(...NEW)
    await world.restart(restored)
    expect(await world.pull(4)).toMatchObject({ status: 'moved', nextOffset: 1 })
    await world.sim.run(STALE_OFFSETS_MS + 20_000, 20_000)
    expect((await world.pull(4)).status).toBe('read')
  })

  test('a consumer that waits at the end of a restored queue is not redirected by its first message', async () => {
    const world = await World.start()
    await world.fill('a', 'b')
    await world.commit(2)
    await world.restore()
    await world.sim.run(3 * STALE_OFFSETS_MS, 20_000)
    const rest = { filter: ALL_MESSAGES, messagesMax: 32, signal: new AbortController().signal }
    const pollUntilMono = world.sim.clock.mono() + 15_000
    const waiting = world.classic.pull({
      group: 'g',
      topic: 'orders',
      queueId: 0,
      offset: 2,
      pollUntilMono,
      ...rest,
    })
    await world.wait(5_000)
    await world.fill('n0')
    expect(bodiesOf((await world.sim.finish(waiting)).messages)).toEqual(['n0'])
    expect((await world.pull(3)).status).toBe('read')
  })

  test('a consumer of a restored group returns to the offset of the backup', async () => {
    const world = await World.start()
    await world.fill('a', 'b')
    await world.join()
    await world.commit(1)
    const restored = await world.restore()
    await world.fill(...NEW)
    await world.restart(restored)
    await expect(world.commit(4)).rejects.toMatchObject({ code: 'ILLEGAL_OFFSET' })
    expect(await world.pull(4)).toMatchObject({ status: 'moved', nextOffset: 1 })
    expect(bodiesOf((await world.pull(1)).messages)).toEqual(['b', ...NEW])
    await world.commit(5)
    await world.restart(restored)
    expect(await world.pull(6)).toMatchObject({ status: 'moved', nextOffset: 5 })
    expect((await world.pull(5)).status).toBe('read')
    expect((await world.pull(6)).status).toBe('read')
  })

  test('a group that is not in the backup continues at the first message after it', async () => {
    const world = await World.start()
    await world.fill('a', 'b')
    await world.restore()
    await world.fill(...NEW)
    await expect(world.commit(4)).rejects.toMatchObject({ code: 'ILLEGAL_OFFSET' })
    expect(await world.pull(4)).toMatchObject({ status: 'read', messages: [], nextOffset: 2 })
  })

  test.each([
    ['recreate', 0],
    ['restore', 2],
  ] as const)('each broadcasting consumer is corrected by itself after %s', async (how, firstNew) => {
    const world = await World.start()
    await world.fill('a', 'b')
    await world.join('a', '*', 1, true)
    await world[how]()
    await world.fill(...NEW)
    for (const connection of ['host:1', 'host:2']) {
      const pull = (offset: number): Promise<ClassicPullResult> => world.pull(offset, 'orders', 0, connection)
      expect(await pull(4)).toMatchObject({ status: 'read', messages: [], nextOffset: firstNew })
      expect(bodiesOf((await pull(firstNew)).messages)).toEqual(NEW)
      expect((await pull(firstNew + NEW.length)).status).toBe('read')
    }
  })

  test('any offset is accepted again when the consumers have had time to return', async () => {
    const world = await World.start()
    await world.join()
    await world.restore()
    await world.recreate()
    await world.fill(...NEW)
    await world.sim.run(STALE_OFFSETS_MS + 5_000, 5_000)
    expect(bodiesOf((await world.pull(4)).messages)).toEqual(['n4'])
  })
})

describe('lag', () => {
  /** As the metrics, the CLI, the console and a drain see it. */
  async function lagsOf(world: World): Promise<unknown[]> {
    const { machine } = world.sim.broker
    const total = new TotalLag(machine, countingScheduler())
    total.begin()
    total.advance()
    const drained = drainProgress(machine).largest.find(({ consumerGroup }) => consumerGroup === 'g')
    return [
      await world.lag(),
      world.sim.admin.describeGroup('g').summary.lag,
      total.value,
      drained?.messages ?? 0,
    ]
  }

  test('counts a subscribed queue without a commit, until the group leaves the topic', async () => {
    const world = await World.start()
    await world.fill('a', 'b')
    await world.send(message('orders', 'c'), 1)
    await world.join()
    expect(await lagsOf(world)).toEqual([3, 3, 3, 3])
    await world.commit(1)
    await world.leave()
    expect(await lagsOf(world)).toEqual([2, 2, 2, 2])
    await world.propose({ type: 'leaveTopic', group: 'g', topic: 'orders' })
    expect(await lagsOf(world)).toEqual([0, 0, 0, 0])
  })

  test('does not count the subscriptions of broadcasting consumers', async () => {
    const world = await World.start()
    await world.fill('a')
    await world.join('a', '*', 1, true)
    expect(await lagsOf(world)).toEqual([0, 0, 0, 0])
    await world.leave()
    expect(await lagsOf(world)).toEqual([0, 0, 0, 0])
  })
})

describe('locks and members', () => {
  test.each([4_000, 45_000])(
    'those of a dead consumer expire on time with a new leader every %i ms',
    async (termMs) => {
      const world = await World.start()
      await world.join()
      await world.lock('a', 0)
      const { clock } = world.sim
      const diedMono = clock.mono()
      const seconds = { lock: 0, member: 0 }
      for (let ledMs = 1_000; ledMs < 200_000; ledMs += 1_000) {
        await world.sim.run(1_000, 250)
        if (ledMs % termMs === 0) await world.restart()
        const { locks, members } = world.sim.broker.machine.group('g')?.classic ?? {}
        if (locks?.size === 1) seconds.lock = (clock.mono() - diedMono) / 1_000
        if (members?.length !== 1) break
        seconds.member = (clock.mono() - diedMono) / 1_000
      }
      // The time from the last entry of a term to the next term counts as an outage.
      expect(seconds.lock).toSatisfy((value: number) => value >= 59 && value < 75)
      expect(seconds.member).toSatisfy((value: number) => value >= 119 && value < 150)
    },
  )

  test('those of a live consumer outlast an outage', async () => {
    const world = await World.start()
    await world.join()
    await world.lock('a', 0)
    await world.wait(20_000)
    await world.restart({}, 3_600_000)
    await world.wait(35_000)
    expect([await world.lock('b', 0), world.classic.consumers('g')?.members.length]).toEqual([[], 1])
  })

  test.each([3_600_000, -3_600_000])(
    'a step of the clocks by %i ms neither ends nor extends them',
    async (ms) => {
      const world = await World.start()
      await world.join()
      await world.lock('a', 0)
      world.sim.clock.wallOffsetMs = ms
      await world.wait(50_000)
      expect([await world.lock('b', 0), world.classic.consumers('g')?.members.length]).toEqual([[], 1])
      await world.wait(15_000)
      expect(await world.lock('b', 0)).toEqual([0])
    },
  )

  test('frequent renewals write nothing, and a recorded one reaches the next leader', async () => {
    const world = await World.start()
    await world.wait(50_000)
    await world.lock('a', 0)
    await world.wait(40_000)
    await Promise.all([world.join(), world.lock('a', 0)])
    const { index } = world
    for (let n = 0; n < 5; n++) await Promise.all([world.join(), world.lock('a', 0)])
    expect(world.index).toBe(index)
    await world.restart()
    await world.wait(55_000)
    expect(await world.lock('b', 0)).toEqual([])
  })

  test('the log forgets expired leases and then falls idle', async () => {
    const world = await World.start()
    await world.join()
    await world.lock('a', 0)
    await world.sim.run(200_000, 1_000)
    const { index } = world
    await world.wait(10_000)
    expect(world.index).toBe(index)
    await world.restart()
    expect(world.sim.broker.machine.leases.size).toBe(0)
  })

  test('a lock from before the upgrade, which has no lease, expires under several leaders', async () => {
    const world = await World.start({ oldLevel: 8 })
    await world.propose({ type: 'contact', group: 'g', topicId: null, timeOffsets: [] })
    await world.propose({ type: 'setProtocol', groupId: 1, isClassic: true })
    await world.propose({ type: 'setLocks', groupId: 1, clientId: 'a', queues: [1] })
    await world.restart()
    expect(await world.lock('b', 0)).toEqual([])
    await world.wait(5_000)
    for (let term = 0; term < 2; term++) {
      await world.restart()
      await world.wait(40_000)
    }
    expect(await world.lock('c', 0)).toEqual([0])
  })

  test('a lock excludes others through a restart, and expires unless it is renewed', async () => {
    const world = await World.start()
    expect(await world.lock('a', 0, 7)).toEqual([0])
    await world.restart()
    expect(await world.lock('b', 0, 1)).toEqual([1])
    await world.wait(40_000)
    expect(await world.lock('b', 0, 1)).toEqual([1])
    await world.wait(25_000)
    expect(await world.lock('c', 0, 1)).toEqual([0])
  })

  test('only one of two racing clients gets a lock, and only the holder releases it', async () => {
    const world = await World.start()
    expect((await Promise.all([world.lock('a', 0), world.lock('b', 0)])).flat()).toEqual([0])
    const unlock = (clientId: string): Promise<void> =>
      world.sim.finish(
        world.classic.unlock({ group: 'g', clientId, queues: [{ topic: 'orders', queueId: 0 }] }),
      )
    await unlock('c')
    expect(await world.lock('c', 0)).toEqual([])
    await Promise.all([unlock('a'), unlock('b')])
    expect(await world.lock('c', 0)).toEqual([0])
  })

  test('members and the newest subscription survive a restart, and a silent member is removed', async () => {
    const world = await World.start()
    await world.join('b', 'new', 2)
    await world.join('a', 'old', 1)
    await world.restart()
    const changed: string[] = []
    world.classic.watchConsumers((group) => changed.push(group))
    await world.wait(70_000)
    await world.join('a', 'old', 1)
    expect(world.classic.consumers('g')?.members.length).toBe(2)
    await world.wait(60_000)
    expect(changed).toEqual(['g'])
    expect(world.classic.consumers('g')).toMatchObject({
      members: [{ clientId: 'a' }],
      subscriptions: [{ expression: 'new' }],
    })
  })

  test('deleting the group deletes its retry topic', async () => {
    const world = await World.start()
    await world.join()
    expect(world.sim.broker.machine.topic(RETRY)).toBeDefined()
    await world.propose({ type: 'deleteGroup', name: 'g' })
    await world.restart()
    expect([world.sim.broker.machine.topic(RETRY), world.classic.consumers('g')]).toEqual([
      undefined,
      undefined,
    ])
  })
})

describe('a change of protocol', () => {
  test('gRPC consumers continue at the classic offset and get the pending retries', async () => {
    const world = await World.start()
    await world.fill('due', 'waiting', 'new')
    await world.join()
    await world.sendBack(await world.first(0), 1)
    await world.wait(200)
    await world.sendBack(await world.first(1), 4)
    await world.commit(2)
    await expect(world.receive()).rejects.toThrow('in use by classic consumers')
    await world.leave()
    expect(bodiesOf(await world.receive())).toEqual(['new'])
    await world.wait(2_500)
    expect(bodiesOf(await world.receive())).toEqual(['due', 'waiting'])
    expect(world.sim.broker.machine.faults()).toEqual([])
  })

  test('a group that has only had gRPC consumers gets the retries that are copied from another cluster', async () => {
    const world = await World.start()
    const { sim, classic } = world
    expect(await world.receive()).toEqual([])
    const stored = storedFor({ messageId: 'copy' }, {}, 'copy', sim.broker.storeTime())
    const messages = [{ requestKey: requestKey(), stored, messageType: 1, reconsumeTimes: 1, dueMs: 0 }]
    await sim.finish(classic.openCopy(RETRY, 'session'))
    await sim.finish(classic.copy({ topic: RETRY, queueId: 0, session: 'session', messages }))
    await world.wait(2_500)
    expect(bodiesOf(await world.receive())).toEqual(['copy'])
    expect(sim.broker.machine.faults()).toEqual([])
  })

  test('classic consumers continue at the cursor and get unacknowledged messages as retries', async () => {
    const world = await World.start()
    await world.fill('failed', 'acked', 'new')
    const [, acked] = await world.receive(2)
    await world.sim.finish(
      world.sim.broker.operations.ack({
        requestKey: requestKey(),
        clientId: 'client',
        receipts: [acked?.receipt],
      }),
    )
    await world.join()
    await expect(world.pull(0)).rejects.toThrow('in use by gRPC consumers')
    expect(await world.offset()).toBe(0)
    await world.wait(GRPC_IDLE_MS + 500)
    expect(await world.pull(0)).toMatchObject({ status: 'moved', nextOffset: 2 })
    await world.wait(1_500)
    expect([bodiesOf((await world.pull(0, RETRY)).messages), await world.lag()]).toEqual([['failed'], 2])
    await world.pull(2)
    await world.commit(3)
    await world.commit(1, RETRY)
    await world.restart()
    expect(await world.lag()).toBe(0)
  })

  test('retries are not copied into their own topic after gRPC consumers have read it', async () => {
    const world = await World.start()
    await world.fill('m')
    await world.sendBack(await world.first(0), 1)
    await world.sim.finish(world.sim.receive({ topic: RETRY, messagesMax: 1 }))
    await world.join()
    await world.wait(GRPC_IDLE_MS + 500)
    await world.sendBack(await world.first(0), 1)
    await world.wait(2_500)
    const { index } = world
    await world.wait(2_500)
    expect(world.index - index).toBeLessThan(5)
    const { messages } = await world.pull(0, RETRY)
    expect(messages.length).toBeLessThanOrEqual(3)
  })

  test('a receive that only watches this broker group, as in a cluster, gets the pending retries', async () => {
    const world = await World.start()
    await world.receive()
    await world.wait(GRPC_IDLE_MS + 500)
    await world.fill('failed')
    await world.join()
    await world.sendBack(await world.first(0), 1)
    await world.commit(1)
    await world.leave()
    const received: string[] = []
    for (let poll = 0; poll < 3; poll++) {
      if ((await world.sim.finish(world.watch(2_000))) === 'ready')
        received.push(...bodiesOf(await world.receive()))
    }
    expect(received).toEqual(['failed'])
  })

  test('gRPC consumers that only watch keep the group', async () => {
    const world = await World.start()
    await world.receive()
    const watching = world.watch(20_000)
    await world.wait(GRPC_IDLE_MS + 500)
    await expect(world.pull(0)).rejects.toThrow('in use by gRPC consumers')
    await world.sim.finish(watching, 500)
    await world.wait(GRPC_IDLE_MS + 500)
    expect((await world.pull(0)).status).toBe('read')
  })

  test('a FIFO group goes back to its oldest unacknowledged message', async () => {
    const world = await World.start({}, 2)
    await world.propose({
      type: 'createGroup',
      name: 'g',
      start: { from: 'earliest' },
      ...plainPolicy(5),
      fifo: true,
    })
    await world.fill('a', 'b', 'c')
    const [first] = await world.receive(2)
    await world.sim.finish(
      world.sim.broker.operations.ack({
        requestKey: requestKey(),
        clientId: 'client',
        receipts: [first?.receipt],
      }),
    )
    await world.join()
    await world.wait(GRPC_IDLE_MS + 500)
    expect([await world.offset(), await world.lag()]).toEqual([1, 2])
    await world.restart()
    expect((await world.pull(0, RETRY)).messages).toEqual([])
  })
})

describe('a filter with a quoted name', () => {
  const QUOTED = `"ce-type" = 'paid'`

  async function consumers() {
    const world = await World.start()
    const { sim, classic } = world
    const read = { topic: 'orders', filter: parseFilter('sql', QUOTED), messagesMax: 32 }
    const pull = { ...read, group: 'g', queueId: 0, offset: 0, pollUntilMono: 0 }
    const subscription = { topic: 'orders', expressionType: 'SQL92', version: 1 }
    return {
      world,
      join: () => sim.finish(classic.register('g', memberOf('a'), [{ ...subscription, expression: QUOTED }])),
      pull: () => sim.finish(classic.pull({ ...pull, signal: new AbortController().signal })),
      receive: () => sim.finish(sim.receive({ ...read, group: 'h', pollUntilMono: sim.clock.mono() + 500 })),
    }
  }

  test('selects messages', async () => {
    const { world, join, pull, receive } = await consumers()
    await join()
    await receive()
    for (const type of ['created', 'paid']) {
      const stored = storedFor({ messageId: type }, { 'ce-type': type }, type, world.sim.broker.storeTime())
      await world.send({ ...message('orders', type), messages: [stored], bytes: stored.byteLength })
    }
    for (const messages of [(await pull()).messages, await receive()])
      expect(messages.map(({ stored }) => Buffer.from(stored).includes('paid'))).toEqual([true])
  })
})

test('makeDue finds a classic retry by the topic that its message was sent to', async () => {
  const world = await World.start()
  await world.propose({ type: 'createTopic', name: 'other', messageType: 1, queueCount: 1 })
  await world.fill('a')
  await world.join()
  await world.sendBack(await world.first(0), 4)
  await world.sim.finish(world.sim.broker.makeDue('other'), 1)
  expect(world.sim.broker.machine.timers.count).toBe(1)
  await world.sim.finish(world.sim.broker.makeDue('orders'), 1)
  expect(bodiesOf((await world.pull(0, RETRY)).messages)).toEqual(['a'])
})

test('the job of classic groups has no timer until a classic retry topic exists', async () => {
  const world = await World.start()
  const timersWith = async (name: string): Promise<number> => {
    await world.propose({ type: 'createTopic', name, messageType: 1, queueCount: 1 })
    world.classic.stop()
    const others = world.sim.clock.timers
    world.classic.start()
    return world.sim.clock.timers - others
  }
  expect(await timersWith('plain')).toBe(0)
  expect(await timersWith(`${RETRY}+orders`)).toBe(0)
  expect(await timersWith(RETRY)).toBe(1)
})
