/**
 * The number that distinguishes the deliveries of one message to one group. It combines the attempt with the number
 * of offset resets in the queue: attempts restart at 1 after a reset, and an earlier receipt must not match a later
 * delivery.
 */

const ATTEMPTS_END = 2 ** 16

/** A u32. `resets` counts modulo 2^16. Attempts are limited below 2^16. */
export function deliveryNumber(attempt: number, resets: number): number {
  return (resets % ATTEMPTS_END) * ATTEMPTS_END + attempt
}

/** The attempt, as clients see it. */
export function attemptOf(deliveryNumber: number): number {
  return deliveryNumber % ATTEMPTS_END
}

/** The number of offset resets before the delivery, modulo 2^16. */
export function resetsOf(deliveryNumber: number): number {
  return Math.floor(deliveryNumber / ATTEMPTS_END)
}
