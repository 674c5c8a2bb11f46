/** Members in memory for the public client, on a clock that jumps over every pause. */
import { BrokerError } from '../../src/base/errors.ts'
import { Prng } from '../../src/base/prng.ts'
import type { Channels } from '../../src/client/calls/channels.ts'
import { Connection } from '../../src/client/calls/connection.ts'
import type { DledgerError } from '../../src/client/api/dledger-error.ts'
import { AddressBook, parseEndpoints } from '../../src/client/calls/endpoints.ts'
import type { RequestOptions } from '../../src/rpc/client.ts'
import type { ShareRequest } from '../../src/rpc/generated/calls-types.ts'
import { codecOf } from '../../src/rpc/protos.ts'
import { ManualClock, settle } from '../support/simulated/manual-clock.ts'

/** Clients need different numbers, from which replicas derive their sessions. */
const SEEDS = new Prng(1)

export const OK = { code: 20_000, message: 'OK' }
export const ADDRESSES = ['10.0.0.1:8081', '10.0.0.2:8081', '10.0.0.3:8081'] as const

export interface Call {
  readonly address: string
  readonly name: string
  readonly request: unknown
  readonly options: RequestOptions
  /** Receives the items of a stream. */
  readonly take: ((item: never) => void | Promise<void>) | undefined
}

/** A connection whose calls are answered by `answer`. It gets each call of a shared request by itself. Nothing reaches the network. */
export function fakeGroup(answer: (call: Call) => unknown) {
  const calls: Call[] = []
  const reports: DledgerError[] = []
  const closed: string[] = []
  const timers = new ManualClock()
  const clock = {
    timer: (ms: number, run: () => void) => timers.timer(ms, run),
    wall: () => timers.wall(),
    now: 0,
    mono: () => clock.now,
    sleep: async (ms: number) => {
      clock.now += ms
      await settle()
    },
  }
  /** If set, where in its range each backoff ends, from 0 to 1. */
  const jitter: { share?: number } = {}
  const random = SEEDS.split()
  /** A shared request reaches its member when `transfer` resolves. */
  const link: { transfer?: Promise<unknown> } = {}
  /** The answer of a member that gives none. */
  const silence = async (timeoutMs: number, signal: AbortSignal | undefined): Promise<never> => {
    await connection.pause(timeoutMs, signal as AbortSignal)
    throw new BrokerError(signal?.aborted ? 'CANCELLED' : 'TIMEOUT', 'no answer', { outcome: 'unknown' })
  }
  const share = async ({ address, request, options, take }: Call): Promise<void> => {
    if (link.transfer !== undefined) await link.transfer
    const { method: name, requests, confirmsStart } = request as ShareRequest
    const [asked, answered] = ['Request', 'Response'].map((part) =>
      codecOf(`apache.rocketmq.v2.${name}${part}`),
    )
    const answers = requests.map(async (bytes, index) => {
      const response = await answer({ address, name, request: asked.decode(bytes), options, take: undefined })
      await take?.({ indexes: [index], responses: [answered.encode(response)] } as never)
    })
    if (confirmsStart) void take?.({ indexes: [], responses: [] } as never)
    await Promise.all(answers)
  }
  const open = (address: string): Channels => {
    const call = async (name: string, request: unknown, options: RequestOptions, take?: Call['take']) => {
      const made = { address, name, request, options, take }
      calls.push(made)
      if (name === 'Share') return (await share(made)) as never
      return (await answer(made)) as never
    }
    return {
      messaging: { call, collect: call, each: call },
      admin: { call },
      ledger: { call, each: call },
      close: () => void closed.push(address),
    }
  }
  const connection = new Connection({
    book: new AddressBook(parseEndpoints(ADDRESSES)),
    open,
    clock,
    random: () => jitter.share ?? random.fraction(),
    // The tick follows all promises that are due, so one `settle` covers many turns.
    atEndOfTurn: (run) => queueMicrotask(() => process.nextTick(run)),
    clientId: 'client',
    timeoutMs: 15_000,
    attemptTimeoutMs: 5_000,
    report: (error) => void reports.push(error),
  })
  return { connection, calls, reports, closed, clock, timers, link, jitter, silence }
}

/** The error of a call that had no connection. */
export function refused(): BrokerError {
  const cause = new Error('14 UNAVAILABLE: No connection established. Last error: connect ECONNREFUSED')
  return new BrokerError('CLOSED', cause.message, { outcome: 'unknown', cause })
}

/** The error of a call whose connection broke. */
export function dropped(): BrokerError {
  return new BrokerError('CLOSED', 'Connection dropped', { outcome: 'unknown' })
}
