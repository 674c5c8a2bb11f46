/** Waits for a member that is behind. */
import { performance } from 'node:perf_hooks'
import { adminOf } from '../../harness/clients/admin.ts'
import { sleep } from '../../harness/wait.ts'

const POLL_MS = 20

/**
 * Resolves with the milliseconds until `member` had applied, within `lagMs`, what was committed at the leader when it
 * was asked. Rejects after `msMax`.
 */
export async function untilAtTail(
  leader: string,
  member: string,
  lagMs: number,
  msMax: number,
): Promise<number> {
  const began = performance.now()
  for (let committed = 0, asked = began; ; await sleep(POLL_MS)) {
    const applied = (await adminOf(member).describeMember())?.appliedIndex ?? 0
    const now = performance.now()
    if (committed > 0 && applied >= committed && now - asked <= lagMs) return now - began
    if (now - began > msMax) {
      throw new Error(`${member} is at ${applied} after ${msMax} ms, the leader was at ${committed}`)
    }
    if (committed > applied) continue
    asked = performance.now()
    committed = (await adminOf(leader).describeMember())?.commitIndex ?? 0
  }
}
