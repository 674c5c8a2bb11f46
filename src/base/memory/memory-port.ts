/** How code that reads a reply from the log obtains memory for it, without knowing the server's byte budget. */

/** The memory of one reply while it is read. Its creator releases it. */
export interface ReplyMemory {
  /**
   * Replaces the reservation with one of `bytes`, waiting for room if necessary. Rejects with `BrokerError` BUSY after
   * a bounded wait, and with CANCELLED when the caller is gone.
   */
  reserve(bytes: number): Promise<void>
  /** As `reserve`, but returns false, with nothing reserved, instead of waiting. */
  tryReserve(bytes: number): boolean
  /** Returns whatever is reserved. */
  release(): void
}
