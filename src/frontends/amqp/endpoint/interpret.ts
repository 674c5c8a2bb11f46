/** Interprets a client's address, and asks the home group's catalog if the meaning depends on it. */
import {
  type Address,
  isPlainAddress,
  type Kind,
  parseAddress,
  resolveAddress,
} from '../../../base/amqp/address.ts'
import { NAME_BYTES_MAX } from '../../../base/amqp/amqp-limits.ts'
import { isTemporaryAddress } from '../../../base/amqp/names.ts'
import { CONDITION, faultOf, faultOfResult } from './faults.ts'
import type { Host } from './host.ts'
import type { Fault } from './ports.ts'

/** The connection reads no further frame until `done` has been called. */
export function interpret(
  { connection, requests }: Host,
  role: 'sender' | 'receiver',
  address: string,
  stated: Kind | undefined,
  done: (result: Address | Fault) => void,
): void {
  const literal: Address = { name: address, kind: stated }
  // The store refuses an address that is too long.
  if (address.length > NAME_BYTES_MAX || isTemporaryAddress(address)) return done(literal)
  if ((role === 'sender' || stated !== undefined) && isPlainAddress(address)) return done(literal)
  const parsed = parseAddress(address, stated)
  requests.exclusive({ type: 'inspect', connection, address, name: parsed.name }, (result) => {
    if (result.type !== 'inspected') return done(result.type === 'done' ? literal : faultOfResult(result))
    const resolved = resolveAddress(
      result.exists && parsed.name === address ? literal : parsed,
      result.kind,
      role,
    )
    done(
      resolved.fault === undefined
        ? resolved
        : faultOf(CONDITION.notImplemented, `${address}: ${resolved.fault}`),
    )
  })
}
