/** Splits an endpoint that the configuration's checks have accepted. */
import { assert } from '../base/assert.ts'
import { splitEndpoint } from './config.ts'

/** For an endpoint that has not been validated, use `splitEndpoint`. */
export function addressOf(endpoint: string): { readonly host: string; readonly port: number } {
  const address = splitEndpoint(endpoint)
  assert(address !== undefined, 'a validated endpoint is host:port', { endpoint })
  return address
}
