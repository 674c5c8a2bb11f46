/** `consumer.run` against members in memory, on a manual clock. */
import type { ConsumerRunOptions, MessageHandler } from '../../../src/client/api/handler-api.ts'
import { GroupConsumer } from '../../../src/client/consume/consumer.ts'
import { durationMs, durationOf } from '../../../src/rpc/durations.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type {
  AckMessageRequest,
  ChangeInvisibleDurationRequest,
} from '../../../src/rpc/generated/apache-service.ts'
import { FREE_HANDLERS_HEADER } from '../../../src/rpc/own-client-headers.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { fakeGroup, OK } from '../fake-group.ts'

export const POLICY = { maxAttempts: 4, customizedBackoff: { next: [100, 700].map(durationOf) } }

interface Options extends ConsumerRunOptions {
  readonly policy?: typeof POLICY
  /** Without it, a handler ends when the test says so. */
  readonly handler?: MessageHandler
}

/** `state.code` is the status of every call. While `state.isSilent`, calls end only at their timeouts. */
export function start(ids: readonly string[], concurrency = 1, all: Options = {}) {
  const { policy: backoffPolicy = POLICY, handler, ...options } = all
  const waiting = [...ids]
  const attempts = new Map<string, number>()
  const state: {
    code: number
    isDiskFull?: boolean
    isSilent?: boolean
    pausedMs: number
    /** The time of a receive that finds a message. */
    roundTripMs?: number
    result?: unknown
  } = {
    code: OK.code,
    pausedMs: 0,
  }
  const settled: string[] = []
  const group = fakeGroup(async ({ name, request, options }) => {
    const { signal, timeoutMs, metadata } = options
    if (state.isSilent) return group.silence(timeoutMs, signal)
    const status = { code: state.code, message: 'status' }
    if (name === 'Telemetry') return [{ status, settings: { backoffPolicy } }]
    if (name === 'ReceiveMessage') {
      if (status.code !== OK.code && status.code !== Code.INVALID_RECEIPT_HANDLE) return [{ status }]
      if (waiting.length === 0) await group.connection.pause(1_000, signal as AbortSignal)
      else if (state.roundTripMs) await group.connection.pause(state.roundTripMs, signal as AbortSignal)
      if (signal?.aborted) return []
      return waiting.splice(0, Number(metadata?.[FREE_HANDLERS_HEADER] ?? 1)).map((messageId) => {
        const deliveryAttempt = (attempts.get(messageId) ?? 0) + 1
        attempts.set(messageId, deliveryAttempt)
        return { message: { body: Buffer.from('body'), systemProperties: { messageId, deliveryAttempt } } }
      })
    }
    if (state.isDiskFull && name !== 'AckMessage') return { status: { code: Code.INTERNAL_SERVER_ERROR } }
    const { invisibleDuration, entries } = request as ChangeInvisibleDurationRequest & AckMessageRequest
    if (status.code === OK.code)
      settled.push(
        ...(name === 'AckMessage' ? entries.map(() => 'ack') : [`hide ${durationMs(invisibleDuration)}`]),
      )
    return { status, entries: [] }
  })
  const { timers } = group
  Object.assign(group.clock, { mono: () => timers.mono() + state.pausedMs, sleep: timers.sleep.bind(timers) })
  const stop = new AbortController()
  const handlers: { succeed(): void; fail(error: unknown): void; signal: AbortSignal }[] = []
  const held: MessageHandler = (_, { signal }) =>
    new Promise<void>((succeed, fail) => handlers.push({ succeed, fail, signal }))
  new GroupConsumer(group.connection, { topic: 'orders', group: 'billing' })
    .run(handler ?? held, { concurrency, signal: stop.signal, ...options })
    .then(
      () => (state.result = 'ended'),
      (error: unknown) => (state.result = error),
    )
  const pass = async (seconds: number): Promise<void> => {
    await settle()
    for (let n = 0; n < seconds; n++) {
      timers.advance(1_000)
      await settle()
    }
  }
  return { ...group, waiting, state, settled, stop, handlers, pass }
}
