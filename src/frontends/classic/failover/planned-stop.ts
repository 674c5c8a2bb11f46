/**
 * The first phase of a planned stop. Classic clients learn of a new address only at their periodic route refresh, so the
 * member leaves the routes, hands over leadership, and forwards their requests until they have all refreshed.
 */
import type { Clock, Logger } from '../../../base/ports.ts'
import type { StoppingMember } from '../../../core/front-end.ts'

const CHECK_EVERY_MS = 100

/**
 * Resolves after `drainMs`, or as soon as no classic client is connected, waiting cannot help them, or `hurry` aborts. It
 * resolves at once if that is so from the start.
 */
export async function drainClassicClients(
  member: StoppingMember & { connections(): number },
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
