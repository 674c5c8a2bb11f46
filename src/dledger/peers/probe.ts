/** Checks that a member answers at an address, with the same greeting that admits it on any connection. */
import type { Prng } from '../../base/prng.ts'
import type { PeerAddress, PeerHandlers, PeerTransportOptions } from './api.ts'
import { Dialer } from './dialer.ts'

const ATTEMPTS_MAX = 3

/**
 * Resolves with `undefined` if member `peer.id` of this group answers at the address with its own data directory, and
 * otherwise with the cause. The probe displaces the member's `bulk` connection from this one, which is dialled again.
 */
export function probePeer(
  options: PeerTransportOptions,
  handlers: PeerHandlers,
  peer: PeerAddress,
  prng: Prng,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    let attempts = 0
    let isSettled = false
    const end = (fault: string | undefined): void => {
      if (isSettled) return
      isSettled = true
      dialer.stop('the probe is over')
      resolve(fault)
    }
    const onConnection: PeerHandlers['onConnection'] = (event) => {
      if (event.type === 'up') end(undefined)
      if (event.type === 'refused') end(event.reason)
      // A refusal first ends its connection locally, and is reported next.
      const isFailure = event.type === 'unreached' && event.ending !== 'local'
      if (isFailure && ++attempts >= ATTEMPTS_MAX) end(dialer.failure)
    }
    const logger = options.logger.child({ probe: true })
    const dialer = new Dialer({ ...options, logger }, { ...handlers, onConnection }, peer, 'bulk', prng)
    dialer.start()
  })
}
