/** The group as `dledger-cli status` reports it: its digests, and its verdict during and after faults. */
import { tryCli } from '../harness/clients/cli.ts'
import { securityOf } from '../harness/clients/security.ts'
import { sleep } from '../harness/wait.ts'
import { checkDigests, type MemberDigests } from './checkers/digests.ts'
import type { GroupVerdict } from '../src/health/status/status-facts.ts'
import { gather } from '../src/health/status/status-gather.ts'
import { judgeGroup } from '../src/health/status/verdict/status-verdict.ts'
import { configureConnections } from '../src/ops/clients/connections.ts'
import { openStatusClient } from '../src/ops/clients/status-client.ts'
import { expectedStatus, hasRecovered, isOptimistic } from './nemesis/expected-status.ts'

const TRIES = 20
const PAUSE_MS = 500
const VERDICT_MS_MAX = 30_000
const VERDICT_POLL_MS = 200
/** Members detect a silent peer within an election timeout, which is at most 900 ms. */
const DETECTION_MS = 1_000
/** Below the CLI's timeout, so that a silent member does not prolong the fault. Timeouts only worsen the verdict. */
const ASK_MS_DURING_FAULT = 500

/**
 * While `faults` are active in a group of three, waits until `status` reports no better a state than they allow.
 * Returns that report, and rejects if it stays optimistic.
 */
export async function expectFaultsReported(
  addresses: readonly string[],
  faults: readonly string[],
): Promise<string> {
  const expected = expectedStatus(faults)
  await sleep(DETECTION_MS)
  const wanted = `at best ${expected.verdict} with a margin of ${expected.margin}`
  return untilStatus(addresses, wanted, (group) => !isOptimistic(group, expected), ASK_MS_DURING_FAULT)
}

/** Waits until `status` shows that the remedy has worked: members were started, or the network was restored. */
export function expectRecoveryReported(addresses: readonly string[]): Promise<string> {
  return untilStatus(addresses, 'a leader, all members and all links', hasRecovered)
}

/** Runs the code of `status` in this process, because starting the CLI repeatedly would load the machine. */
async function untilStatus(
  addresses: readonly string[],
  wanted: string,
  holds: (group: GroupVerdict) => boolean,
  askMs?: number,
): Promise<string> {
  const end = performance.now() + VERDICT_MS_MAX
  configureConnections(securityOf(addresses[0] ?? ''))
  const ask = openStatusClient(askMs)
  try {
    for (;;) {
      const groups = (await gather(addresses, ask)).map((facts) => judgeGroup(facts))
      const report = groups.map(({ verdict, summary }) => `${verdict} (${summary})`).join(', ')
      if (groups.every(holds)) return report
      if (performance.now() > end) {
        const reasons = groups.flatMap((group) => group.reasons)
        throw new Error([`status should report ${wanted}, but reports ${report}`, ...reasons].join('; '))
      }
      await sleep(VERDICT_POLL_MS)
    }
  } finally {
    ask.close()
  }
}

/** The digests of all members, or of one broker group's. Retries for a while until they are comparable. */
export async function readDigests(
  addresses: readonly string[],
  name?: string,
): Promise<readonly MemberDigests[]> {
  let members: readonly MemberDigests[] = []
  for (let tried = 0; tried < TRIES; tried++) {
    // The exit code reflects the group's health. Only the output matters here.
    const { stdout } = await tryCli(['status', '--json', '--endpoints', addresses.join(',')])
    members = digestsIn(stdout, name)
    if (checkDigests(members).verdict !== 'unknown') return members
    await sleep(PAUSE_MS)
  }
  return members
}

/** The digests in the output of `status --json`. A CLI that failed or was killed may have printed no report. */
export function digestsIn(output: string, name?: string): readonly MemberDigests[] {
  let report: { groups?: { group: string; members: Partial<MemberDigests>[] }[] }
  try {
    report = JSON.parse(output) as typeof report
  } catch {
    return []
  }
  return (report.groups ?? [])
    .flatMap(({ group, members }) => (name === undefined || group === name ? members : []))
    .map(({ id = 0, digests = [] }) => ({ id, digests }))
}
