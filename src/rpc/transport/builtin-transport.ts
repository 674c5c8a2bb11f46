/** The default transport: gRPC on the HTTP/2 of `src/rpc/http2` (docs/decisions/client-protocols.md). */
import { Turns } from '../../base/turns.ts'
import { DeadlineSweep } from './deadline-sweep.ts'
import { Session, type SessionHost } from './session.ts'
import type { Transport, TransportOptions } from './transport.ts'

/** A `TransportFactory`. */
export function builtinTransport(options: TransportOptions): Transport {
  const { clock } = options
  const deadlines = new DeadlineSweep(clock)
  const turns = new Turns(() => clock.mono(), setImmediate)
  const host: SessionHost = { handling: 0, turns, deadlines, ...options }
  return {
    serve: (socket, onClose, overflow, gate) => new Session(host, socket, onClose, overflow, gate),
    close: () => deadlines.stop(),
  }
}
