/**
 * Checks the sends of each client on a half-working network. The gap between any two acknowledgements would not do,
 * because other clients, or the few sends that a bad link lets through, keep it short. Pure.
 */

/** If two members and the client can talk, a send takes no longer. */
export const RESUME_MS_MAX = 5_000

/** `error` is empty if the send was acknowledged. */
export interface TimedSend {
  readonly begin: number
  readonly end: number
  readonly error: string
}

export interface Sender {
  /** The member at which the client started. */
  readonly first: string
  readonly sends: readonly TimedSend[]
}

export function longestSendMs({ sends }: Sender): number {
  return Math.round(Math.max(0, ...sends.map(({ begin, end }) => end - begin)))
}

/** A sentence for each client with a send that failed or exceeded the bound. */
export function checkResumption(senders: readonly Sender[]): string[] {
  return senders.flatMap((sender) => {
    const send = `a send of the client that started at ${sender.first}`
    const failed = sender.sends.find(({ error }) => error !== '')
    if (failed !== undefined) return `${send} failed: ${failed.error}`
    const ms = longestSendMs(sender)
    return ms > RESUME_MS_MAX ? `${send} took ${ms} ms` : []
  })
}
