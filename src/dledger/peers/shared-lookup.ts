/**
 * Name resolution for dialers. Nothing is cached, but dials of one name share the lookup that is in flight. A lookup
 * cannot be cancelled and occupies a thread of the pool that also serves the disk, so redials must not pile up lookups
 * on a slow DNS server. An answer that outlasts one connect timeout still serves a later dial.
 */
import { lookup } from 'node:dns'
import type { LookupFunction } from 'node:net'

type Callback = Parameters<LookupFunction>[2]

/** A `lookup` option for `net.connect`. All its callers must use the same lookup options. */
export function sharedLookup(resolve: LookupFunction = lookup): LookupFunction {
  const inFlight = new Map<string, Callback[]>()
  return (name, options, callback) => {
    const waiting = inFlight.get(name)
    if (waiting !== undefined) {
      waiting.push(callback)
      return
    }
    const callbacks = [callback]
    inFlight.set(name, callbacks)
    resolve(name, options, (error, address, family) => {
      inFlight.delete(name)
      for (const one of callbacks) one(error, address, family)
    })
  }
}
