/** The real call layer of a member, over a network that the test supplies. */
import { assert } from '../../../src/base/assert.ts'
import { nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { PEER_FRAME_BYTES_MAX } from '../../../src/base/limits.ts'
import type { Clock } from '../../../src/base/ports.ts'
import { Aborter, type Signal } from '../../../src/base/signal.ts'
import { FailStopBoundary } from '../../../src/dledger/fail-stop-boundary.ts'
import { CALL_HEAD_BYTES, REPLY_HEAD_BYTES } from '../../../src/dledger/peers/call-codec.ts'
import type { CallOptions } from '../../../src/dledger/peers/index.ts'
import { type CallHost, Calls, type Recipient } from '../../../src/routing/calls/calls.ts'
import { ChangeSignal } from '../../../src/routing/change-signal.ts'
import { ManualClock } from './manual-clock.ts'

export interface Frame extends CallOptions {
  readonly group: string
  readonly to: Recipient
  readonly kind: number
  readonly body: Buffer
}

export interface TestCallsOptions {
  readonly group?: string
  readonly id?: number
  readonly clock?: Clock
  /** The leader of the own group, 0 for none. By default this member. No change is ever announced. */
  readonly leader?: () => number
  readonly isAvailable?: (group: string) => boolean
  /** Returns the member that receives a frame, or the bytes of the reply. */
  readonly route?: (frame: Frame) => Calls | Uint8Array | undefined | Promise<Calls | Uint8Array | undefined>
  readonly host?: Partial<CallHost>
  readonly failStop?: (error: Error) => void
}

export function testCalls(options: TestCallsOptions = {}): Calls {
  const {
    group: ownGroup = 'a',
    id = 1,
    clock = new ManualClock(),
    leader = () => id,
    isAvailable = () => true,
  } = options
  const send: CallHost['links']['send'] = async (group, to, kind, chunks, callOptions) => {
    const body = framed(CALL_HEAD_BYTES, chunks)
    const target = await options.route?.({ ...callOptions, group, to, kind, body })
    if (target === undefined) throw new BrokerError('NO_LEADER', 'not connected')
    if (target instanceof Uint8Array) return target
    const from = { group: ownGroup, id: group === ownGroup ? id : 0 }
    const reply = await target.registry.answer(from, kind, body, callOptions.signal ?? new Aborter())
    return framed(REPLY_HEAD_BYTES, reply)
  }
  const leaderChange = (signal: Signal): Promise<void> => new ChangeSignal().next(signal)
  const calls = new Calls({
    ownGroup,
    ownId: nodeId(id),
    transport: { call: (...frame) => send(ownGroup, ...frame), abandonCalls: () => undefined },
    boundary: new FailStopBoundary(options.failStop ?? (() => undefined)),
    clock,
  })
  calls.attach({
    own: {
      leaderId: () => nodeId(leader()),
      leaderPlace: () => (leader() === id ? 'here' : leader() === 0 ? 'nobody' : 'elsewhere'),
      leaderChange,
    },
    links: {
      isAvailable,
      leaderOf: (group) => ({
        outage: 'down',
        leaderPlace: () => (isAvailable(group) ? 'elsewhere' : 'never'),
        leaderChange,
      }),
      send,
    },
    identity: () => ({ user: '(member)', address: '', proof: 'off' }),
    authorize: () => undefined,
    budget: { during: (_bytes, work) => work(), overdraw: () => undefined, release: () => undefined },
    ...options.host,
  })
  return calls
}

/** The calls of one member of `group`, which `leaders` makes reachable for the other groups. */
export function leaderCalls(
  leaders: Map<string, Calls>,
  group: string,
  options: TestCallsOptions = {},
): Calls {
  const calls = testCalls({
    group,
    isAvailable: (other) => leaders.has(other),
    route: (frame) => leaders.get(frame.group),
    ...options,
  })
  leaders.set(group, calls)
  return calls
}

/** Makes the assertion of the real transport. */
function framed(headBytes: number, chunks: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(chunks)
  assert(headBytes + body.length <= PEER_FRAME_BYTES_MAX, 'a frame is not larger than the limit')
  return body
}
