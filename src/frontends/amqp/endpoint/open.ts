/** What the server reads from a client's `open`, and the `open` that answers it. */
import { FRAME_BYTES_MAX, SESSIONS_PER_CONNECTION_MAX } from '../../../base/amqp/amqp-limits.ts'
import type { Value } from '../../../base/amqp/types.ts'
import type { Result } from '../../../broker/api/amqp.ts'
import { type AmqpError, type Open, ProtocolFault } from '../codec/performatives.ts'
import { CONDITION, faultOf, faultOfResult } from './faults.ts'
import { FRAME_BYTES_MIN } from './frame-writer.ts'
import type { Fault } from './ports.ts'
import type { Shared } from './shared.ts'

export const CLIENT_IDLE_MS_MIN = 100

const SOLE_CONNECTION = 'sole-connection-for-container'
const CAPABILITIES = [SOLE_CONNECTION, 'ANONYMOUS-RELAY', 'DELAYED_DELIVERY', 'SHARED-SUBS']

export function checkOpen({ maxFrameSize, idleTimeOut = 0 }: Open): void {
  if (maxFrameSize < FRAME_BYTES_MIN)
    throw new ProtocolFault(CONDITION.invalidField, `max-frame-size must be at least ${FRAME_BYTES_MIN}`)
  if (idleTimeOut > 0 && idleTimeOut < CLIENT_IDLE_MS_MIN)
    throw new ProtocolFault(CONDITION.invalidField, `idle-time-out must be at least ${CLIENT_IDLE_MS_MIN} ms`)
}

export function isSole(open: Open): boolean {
  return open.desiredCapabilities?.includes(SOLE_CONNECTION) === true
}

/** The server's `open`. With `isRefused`, a property warns the client that a `close` follows. */
export function openOf({ member, idleTimeoutMs }: Shared, isRefused: boolean): Open {
  const properties = new Map<string, Value>([['product', { type: 'string', value: 'dledger' }]])
  if (isRefused) properties.set('amqp:connection-establishment-failed', { type: 'boolean', value: true })
  return {
    type: 'open',
    containerId: member,
    maxFrameSize: FRAME_BYTES_MAX,
    channelMax: SESSIONS_PER_CONNECTION_MAX - 1,
    // The standard advises announcing half the actual timeout.
    idleTimeOut: Math.floor(idleTimeoutMs / 2),
    offeredCapabilities: CAPABILITIES,
    properties,
  }
}

/** The error for a refused `open`. Qpid JMS recognizes a client id that is in use by the error's `info` field. */
export function faultOfOpen(result: Result): Fault & AmqpError {
  if (result.type !== 'refused' || result.refusal !== 'inUse') return faultOfResult(result)
  const info = new Map<string, Value>([['invalid-field', { type: 'symbol', value: 'container-id' }]])
  return { ...faultOf(CONDITION.invalidField, result.text), info }
}
