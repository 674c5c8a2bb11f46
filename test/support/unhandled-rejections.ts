/** Observes the rejections that would end a member's process. */
import { settle } from './simulated/manual-clock.ts'

/** Runs `act` and returns the reasons of all promises that were rejected without a handler meanwhile. */
export async function unhandledRejections(act: () => Promise<void>): Promise<readonly unknown[]> {
  const reasons: unknown[] = []
  const record = (reason: unknown): void => void reasons.push(reason)
  const listeners = process.listeners('unhandledRejection')
  process.removeAllListeners('unhandledRejection').on('unhandledRejection', record)
  try {
    await act()
    await settle()
  } finally {
    process.off('unhandledRejection', record)
    for (const listener of listeners) process.on('unhandledRejection', listener)
  }
  return reasons
}
