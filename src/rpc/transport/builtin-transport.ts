/**
 * The default transport: gRPC on the HTTP/2 of `src/rpc/http2`
 * (docs/decisions/client-protocols.md#two-grpc-transports).
 *
 * `node:http2`, on which `@grpc/grpc-js` runs, creates a stream object and header strings for every call. This
 * transport stays the default only while a broker group sends at least 1.5 times as fast on it as on the other one
 * (bench/transports/transports.ts). One contract test runs on both transports (test/rpc/transport-contract.slow.test.ts).
 */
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
