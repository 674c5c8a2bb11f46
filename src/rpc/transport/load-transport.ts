/** Maps the configuration key `transport` to an implementation. */
import { builtinTransport } from './builtin-transport.ts'
import type { TransportFactory } from './transport.ts'

/** The grpc-js transport is imported only by a member that uses it. */
export async function loadTransport(name: 'builtin' | 'grpc-js'): Promise<TransportFactory> {
  if (name === 'builtin') return builtinTransport
  const { grpcJsTransport } = await import('../grpc-js/transport.ts')
  return grpcJsTransport()
}
