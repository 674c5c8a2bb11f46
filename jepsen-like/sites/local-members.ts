/** Gives `site failover` and `site return` the members of a run, in place of ssh and systemd. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { cliProgram } from '../../harness/clients/cli.ts'
import type { Member } from '../../harness/member.ts'
import { GROUP_NAME } from '../../harness/group.ts'
import type { SiteMembers } from '../../src/ops/sites/site-members.ts'
import { RealClock } from '../../src/store/real-clock.ts'
import type { FaultContext } from '../nemesis/fault-context.ts'
import { hostOf } from '../scripts.ts'
import { HANG_MS } from '../verdict.ts'
import { LAYOUTS } from './layout.ts'

/** The operator reaches only `members`. */
export function localMembers(context: FaultContext, members: readonly Member[]): SiteMembers {
  const siteOf = (id: number): string => LAYOUTS[2].sites[id - 1] ?? ''
  return {
    members: members.map((member) => ({
      group: GROUP_NAME,
      host: hostOf(member),
      site: siteOf(member.id),
      stop: () => context.terminate(member),
      start: () => Promise.resolve(context.restart(member)),
      async run(words, { input, output } = {}) {
        const args = [cliProgram(member.program), ...words, '-c', member.configFile]
        const running = promisify(execFile)(process.execPath, args, { timeout: HANG_MS, maxBuffer: Infinity })
        running.child.stdin?.end(input)
        if (output !== undefined) running.child.stdout?.pipe(output)
        return (await running).stdout
      },
    })),
    async leaderSites() {
      const states = await Promise.all(members.map((member) => context.stateOf(member)))
      return new Map(
        states.flatMap((state) => (state?.role === 'leader' ? [[GROUP_NAME, siteOf(state.id)]] : [])),
      )
    },
    answers: () =>
      Promise.all(
        context.cluster.members.map(async (member) => ({
          group: GROUP_NAME,
          site: siteOf(member.id),
          clusterId: members.includes(member) ? (await context.stateOf(member))?.clusterId : undefined,
        })),
      ),
    report: (line) => console.log(`  ${line}`),
    clock: new RealClock(),
  }
}
