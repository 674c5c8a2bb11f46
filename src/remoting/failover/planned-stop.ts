/**
 * The first phase of a planned stop. Classic clients learn of a new address only at their periodic route refresh, so the
 * member leaves the routes, hands over leadership, and forwards their requests until they have all refreshed.
 */
import type { Clock, Logger } from '../../base/ports.ts'

const CHECK_EVERY_MS = 100

/** What a stopping member can do and see. */
export interface StoppingMember {
  /** Registers as leaving, and reports itself as not ready. */
  leaveRoutes(): void
  /** Resolves when another member leads, or after a bounded time. */
  handOver(): Promise<void>
  /** The open connections of classic clients. */
  connections(): number
  /** Whether the connected voters other than this member are a majority, so that clients have somewhere to go. */
  hasSuccessors(): boolean
}

/**
 * Resolves after `drainMs`, or as soon as no classic client is connected, waiting cannot help them, or `hurry` aborts. It
 * resolves at once if that is so from the start.
 */
export async function drainClassicClients(
  member: StoppingMember,
  { drainMs, clock, logger }: { readonly drainMs: number; readonly clock: Clock; readonly logger: Logger },
  hurry: AbortSignal,
): Promise<void> {
  const endMs = clock.mono() + drainMs
  const isUseful = (): boolean =>
    !hurry.aborted && clock.mono() < endMs && member.connections() > 0 && member.hasSuccessors()
  member.leaveRoutes()
  if (!isUseful()) return
  logger.info(
    { connections: member.connections(), drainMs },
    'serving classic clients until they refresh their routes; a second signal stops at once',
  )
  await member.handOver()
  while (isUseful()) await new Promise<void>((resolve) => clock.timer(CHECK_EVERY_MS, resolve))
}
