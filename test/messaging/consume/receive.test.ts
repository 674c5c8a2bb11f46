import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { handleText } from '../../../src/messaging/consume/handle.ts'
import { NOTHING_RECEIVED } from '../../../src/messaging/consume/receive-request.ts'
import type { Messaging } from '../../../src/messaging/service.ts'
import type { LeaderPlace } from '../../../src/routing/cluster.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type { StreamReply, ServerStreamMethod } from '../../../src/rpc/service.ts'
import { grpcMember, methodOf } from '../../support/simulated/grpc-member.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { encodeReceiptHandle } from '../../support/receipt-handles.ts'
import { callContext, type FakeCall, FakeCluster, world } from '../../frontends/grpc/support/facade-world.ts'
import { outline, receiptAt, receiveBytes, receivedAt } from '../../frontends/grpc/support/receive-world.ts'

const EMPTY = [Code.MESSAGE_NOT_FOUND, 'deliveryTimestamp']

class Case {
  readonly world = world()
  readonly cluster: FakeCluster
  readonly messaging: Messaging
  readonly released: { readonly method: string; readonly handles: readonly string[] }[] = []
  /** Receives whose messages are given back though nobody here knows them. */
  readonly lost: { readonly requestKey: Uint8Array; readonly group: string | undefined }[] = []
  readonly handed: string[] = []
  readonly #handle: ServerStreamMethod

  constructor(place: LeaderPlace, parkedMax = 10) {
    const { clock, context } = this.world
    this.cluster = new FakeCluster(place)
    const member = grpcMember({
      context,
      leadership: this.cluster,
      calls: this.cluster,
      receiversMax: parkedMax,
    })
    this.#handle = methodOf(member, 'ReceiveMessage').handle
    this.messaging = member.messaging
    this.messaging.notify = ({ name: method }, _client, { group, handles }, options) => {
      if (handles.length > 0) this.released.push({ method, handles: handles.map(handleText) })
      else this.lost.push({ requestKey: options.requestKey, group })
    }
    this.messaging.handedOver = (handles) => void this.handed.push(...handles.map(handleText))
    // As a leader does: an empty answer when the polling time is over or nobody waits any more.
    this.world.operations.onReceive = ({ pollUntilMono, signal }) =>
      new Promise((resolve) => {
        clock.timer(pollUntilMono - clock.mono(), () => resolve([]))
        signal.addEventListener('abort', () => resolve([]))
      })
  }

  /** Starts a receive that polls for 10 s; the result says when the answer came. */
  receive(
    request: Buffer = receiveBytes(),
    call: FakeCall = callContext(13_000),
  ): { reply?: StreamReply; atMs?: number; error?: unknown } {
    const kept: { reply?: StreamReply; atMs?: number; error?: unknown } = {}
    void this.#handle(call, request).then(
      (reply) => Object.assign(kept, { reply, atMs: this.world.clock.mono() }),
      (error: unknown) => Object.assign(kept, { error }),
    )
    return kept
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 10) {
      await settle()
      this.world.clock.advance(Math.min(10, left))
    }
    await settle()
  }
}

function outlineOf(kept: { reply?: StreamReply }): readonly unknown[] | undefined {
  return kept.reply === undefined ? undefined : outline(kept.reply.items)
}

describe('an empty receive ends at the polling time and up to 50 ms later', () => {
  const expected = expect.toSatisfy((at: number) => at >= 10_000 && at <= 10_050)

  test('while this node leads', async () => {
    const at = new Case('here')
    const kept = at.receive()
    await at.pass(9_999)
    expect(kept).toEqual({})
    await at.pass(51)
    expect([outlineOf(kept), kept.atMs]).toEqual([EMPTY, expected])
    expect(at.messaging.load.receives).toBe(0)
  })

  test('while nobody leads', async () => {
    const at = new Case('nobody')
    const kept = at.receive()
    await at.pass(10_050)
    expect([outlineOf(kept), kept.atMs]).toEqual([EMPTY, expected])
  })

  test('though the leader elsewhere says nothing', async () => {
    const at = new Case('elsewhere')
    at.cluster.onCall = () => new Promise(() => undefined)
    const kept = at.receive()
    await at.pass(10_050)
    expect([outlineOf(kept), kept.atMs]).toEqual([EMPTY, expected])
    expect(at.cluster.calls[0]?.signal.aborted).toBe(true)
    expect(at.cluster.calls[0]?.head.remainingMs).toBe(10_000)
  })

  test('though the leader answers too early', async () => {
    const at = new Case('elsewhere')
    at.cluster.onCall = () => Promise.resolve(NOTHING_RECEIVED)
    const kept = at.receive()
    await at.pass(10_050)
    expect([outlineOf(kept), kept.atMs]).toEqual([EMPTY, expected])
  })

  test('though leaders come and go', async () => {
    const at = new Case('here')
    const kept = at.receive()
    await at.pass(3000)
    at.cluster.change('nobody')
    await at.pass(1000)
    at.cluster.onCall = () => Promise.reject(new BrokerError('CLOSED', 'broken', { outcome: 'unknown' }))
    at.cluster.change('elsewhere')
    await at.pass(6050)
    expect([outlineOf(kept), kept.atMs]).toEqual([EMPTY, expected])
  })
})

describe('a node that stops', () => {
  test.each(['here', 'elsewhere', 'nobody'] as const)(
    'answers a parked receive empty at once, the leader being %s',
    async (place) => {
      const at = new Case(place)
      at.cluster.onCall = () => new Promise(() => undefined)
      const kept = at.receive()
      await at.pass(1_000)
      at.messaging.endPolls()
      await settle()
      expect([outlineOf(kept), kept.atMs]).toEqual([EMPTY, 1_000])
      const late = at.receive()
      await settle()
      expect([outlineOf(late), late.atMs]).toEqual([EMPTY, 1_000])
    },
  )
})

describe('messages', () => {
  test('are answered as soon as there are some', async () => {
    const at = new Case('here')
    at.world.operations.onReceive = () => Promise.resolve([receivedAt(5)])
    const kept = at.receive()
    await settle()
    expect(outlineOf(kept)).toEqual([Code.OK, 'message', 'deliveryTimestamp'])
  })

  test('of a claim whose answer was lost come from the new leader under the same key', async () => {
    const at = new Case('elsewhere')
    at.cluster.onCall = () => Promise.reject(new BrokerError('CLOSED', 'lost', { outcome: 'unknown' }))
    const kept = at.receive()
    await settle()
    at.world.operations.onReceive = () => Promise.resolve([receivedAt(5)])
    at.cluster.change('here')
    await settle()
    expect(outlineOf(kept)).toEqual([Code.OK, 'message', 'deliveryTimestamp'])
    expect(at.world.operations.receives[0]?.requestKey).toEqual(at.cluster.calls[0]?.head.requestKey)
  })

  test('that never left are given back, those that may have left are not', async () => {
    const at = new Case('here')
    at.world.operations.onReceive = () => Promise.resolve([receivedAt(5), receivedAt(6)])
    const kept = at.receive()
    await settle()
    const handles = [5, 6].map((offset) => encodeReceiptHandle(receiptAt(offset)))
    kept.reply?.onLost?.(0)
    expect(at.released).toEqual([{ method: 'release', handles }])
    kept.reply?.onLost?.(2)
    expect(at.released[1]).toEqual({ method: 'release', handles: handles.slice(1) })
    kept.reply?.onLost?.(3)
    expect(at.released.length).toBe(2)
  })

  test('are reported as handed over when the leader renews them, and only then', async () => {
    const at = new Case('here')
    at.world.operations.onReceive = () => Promise.resolve([receivedAt(5), receivedAt(6)])
    for (const autoRenew of [false, true]) {
      const kept = at.receive(receiveBytes({ autoRenew }))
      await settle()
      kept.reply?.onDelivered?.()
      const handles = [5, 6].map((offset) => encodeReceiptHandle(receiptAt(offset)))
      expect(at.handed).toEqual(autoRenew ? handles : [])
    }
  })

  test('are not retained by the result of the broker, or by a discarded reply', async () => {
    const at = new Case('here')
    const claimed = [receivedAt(5), receivedAt(6)]
    at.world.operations.onReceive = () => Promise.resolve(claimed)
    const kept = at.receive(receiveBytes({ autoRenew: true }))
    await settle()
    expect([claimed.length, kept.reply?.items.length]).toEqual([0, 4])
    kept.reply?.onDelivered?.()
    kept.reply?.discard?.()
    expect([kept.reply?.items.length, at.handed.length]).toEqual([0, 2])
  })

  test('that the leader chose while the client went are given back by it', async () => {
    const at = new Case('here')
    let choose: () => void = () => undefined
    at.world.operations.onReceive = () => new Promise((resolve) => (choose = () => resolve([receivedAt(5)])))
    const call = callContext(13_000)
    const kept = at.receive(receiveBytes(), call)
    await settle()
    call.aborter.abort()
    choose()
    await settle()
    expect(at.world.operations.releases).toEqual([[receiptAt(5)]])
    expect(outlineOf(kept)).toEqual(EMPTY)
  })
})

describe('messages whose answer comes from the leader too late are given back', () => {
  const lateAnswer = async (
    end: (at: Case, call: FakeCall) => void | Promise<void>,
  ): Promise<{ at: Case; kept: ReturnType<Case['receive']> }> => {
    const at = new Case('elsewhere')
    let arrive: () => void = () => undefined
    at.cluster.onCall = async () => {
      await new Promise<void>((resolve) => (arrive = resolve))
      return { ...NOTHING_RECEIVED, messages: [receivedAt(5), receivedAt(6)] }
    }
    const call = callContext(13_000)
    const kept = at.receive(receiveBytes(), call)
    await settle()
    await end(at, call)
    await settle()
    expect(at.released).toEqual([])
    arrive()
    await settle()
    return { at, kept }
  }
  const released = [
    { method: 'release', handles: [5, 6].map((offset) => encodeReceiptHandle(receiptAt(offset))) },
  ]

  test('when the client is gone', async () => {
    const { at } = await lateAnswer((_, call) => call.aborter.abort())
    expect(at.released).toEqual(released)
    expect(at.messaging.load.receives).toBe(0)
  })

  test('though the answer was lost with the leader, once there is another one', async () => {
    const at = new Case('elsewhere')
    at.cluster.onCall = () => Promise.reject(new BrokerError('CLOSED', 'lost', { outcome: 'unknown' }))
    const call = callContext(13_000)
    at.receive(receiveBytes(), call)
    at.receive(receiveBytes({ attemptId: 'comes again' }), call)
    await settle()
    at.cluster.change('nobody')
    await settle()
    call.aborter.abort()
    await settle()
    expect(at.lost).toEqual([{ requestKey: at.cluster.calls[0]?.head.requestKey, group: 'billing' }])
  })

  test.each(['CANCELLED', 'NOT_LEADER'])('by key, when the ended poll fails with %s', async (code) => {
    const at = new Case('elsewhere')
    let fail: (error: Error) => void = () => undefined
    at.cluster.onCall = () => new Promise((_, reject) => (fail = reject))
    at.receive()
    await settle()
    at.messaging.endPolls()
    await settle()
    fail(new BrokerError(code, 'the leader could not release the claim'))
    await settle()
    expect(at.lost).toEqual([{ requestKey: at.cluster.calls[0]?.head.requestKey, group: 'billing' }])
  })

  test('when the client was answered at its polling time', async () => {
    const { at, kept } = await lateAnswer((waiting) => waiting.pass(10_050))
    expect(outlineOf(kept)).toEqual(EMPTY)
    expect(at.released).toEqual(released)
  })

  test('when the node stops', async () => {
    const { at } = await lateAnswer(async (waiting) => {
      waiting.messaging.endPolls()
      await waiting.pass(200)
    })
    expect(at.released).toEqual(released)
  })
})

describe('a receive is refused at once', () => {
  test.each<readonly [what: string, code: number, request: Buffer, call: FakeCall]>([
    [
      'without a client id',
      Code.CLIENT_ID_REQUIRED,
      receiveBytes(),
      callContext(13_000, { 'x-mq-client-id': '' }),
    ],
    ['with a deadline much too near', Code.ILLEGAL_POLLING_TIME, receiveBytes(), callContext(400)],
    [
      'with an illegal SQL filter',
      Code.ILLEGAL_FILTER_EXPRESSION,
      receiveBytes({ filterExpression: { type: 2, expression: 'a =' } }),
      callContext(13_000),
    ],
    ['when it is not readable', Code.BAD_REQUEST, Buffer.from([0x0a, 0x7f]), callContext(13_000)],
  ])('%s, even while nobody leads', async (_, code, request, call) => {
    const kept = new Case('nobody').receive(request, call)
    await settle()
    expect(outlineOf(kept)).toEqual([code, 'deliveryTimestamp'])
  })

  test('when too many wait already', async () => {
    const at = new Case('here', 1)
    at.receive()
    const kept = at.receive()
    await settle()
    expect(outlineOf(kept)).toEqual([Code.TOO_MANY_REQUESTS, 'deliveryTimestamp'])
  })

  test('when its node is refused by the group, so that the client does not ask it again and again', async () => {
    const at = new Case('elsewhere')
    at.cluster.onCall = () => Promise.reject(new BrokerError('CLOSED', 'gone', { outcome: 'unknown' }))
    const kept = at.receive()
    await at.pass(10)
    at.cluster.change('never')
    await settle()
    expect(outlineOf(kept)?.[0]).toBe(Code.PROXY_TIMEOUT)
  })

  test('when the leader says that the topic is not there', async () => {
    const at = new Case('here')
    at.world.operations.onReceive = () => Promise.reject(new BrokerError('TOPIC_NOT_FOUND', 'no'))
    const kept = at.receive()
    await settle()
    expect(outlineOf(kept)).toEqual([Code.TOPIC_NOT_FOUND, 'deliveryTimestamp'])
  })
})

test('a client whose deadline is its polling time is answered half a second before', async () => {
  const at = new Case('here')
  const kept = at.receive(receiveBytes(), callContext(10_000))
  await at.pass(9_600)
  expect(outlineOf(kept)).toEqual(EMPTY)
  expect(kept.atMs).toBeGreaterThanOrEqual(9_500)
})

describe('a receive that is tried again', () => {
  const keysOf = async (...attemptIds: readonly (string | undefined)[]): Promise<string[]> => {
    const at = new Case('here')
    for (const attemptId of attemptIds) {
      const named = attemptId === undefined ? {} : { attemptId }
      at.receive(receiveBytes({ ...named, longPollingTimeout: { seconds: 0, nanos: 0 } }))
      await at.pass(100)
    }
    return at.world.operations.receives.map(({ requestKey }) => Buffer.from(requestKey).toString('hex'))
  }

  test('under the same attempt id has the same request key', async () => {
    const keys = await keysOf('one', 'one', 'two')
    expect(new Set(keys.slice(0, -1)).size).toBe(1)
    expect(new Set(keys).size).toBe(2)
    expect(keys[0]).toHaveLength(32)
  })

  test('without one has a key of its own', async () => {
    const keys = new Set([...(await keysOf(undefined, undefined)), ...(await keysOf('', ''))])
    expect(keys.size).toBeGreaterThanOrEqual(3)
  })
})
