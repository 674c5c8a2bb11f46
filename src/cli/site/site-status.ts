/** `site status`: the active site, the standbys and their recovery point in every broker group. */
import { judgeCluster } from '../../health/status/cluster/cluster-verdict.ts'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { gather } from '../../health/status/status-gather.ts'
import { RealClock } from '../../store/real-clock.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { type CommonOptions, endpointsOf } from '../options/cli-options.ts'
import { paintVerdict, say } from '../output/terminal.ts'
import { cliCommand, locatePages } from '../../ops/program-path.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import { codeOf, onlyGroup, WAIT_MS_DEFAULT } from '../status/status-command.ts'
import { sitesText } from '../status/status-render.ts'
import { pollUntil } from '../../ops/clients/status-wait.ts'

export interface SiteStatusOptions extends CommonOptions {
  readonly brokerGroup?: string
  readonly wait?: true
}

export async function siteStatus(options: SiteStatusOptions): Promise<void> {
  using ask = openStatusClient()
  const check = async (): Promise<GroupVerdict[]> => {
    const all = judgeCluster(await gather(endpointsOf(options).addresses, ask), { cli: cliCommand() })
    return options.brokerGroup === undefined ? all : onlyGroup(options.brokerGroup, all)
  }
  const waitMs = options.wait ? (options.timeout ?? WAIT_MS_DEFAULT) : 0
  const found = await pollUntil(check, (all) => exitCodeOf(all) === EXIT.ok, waitMs, new RealClock())
  const groups = found.map(({ group, verdict, standby = null }) => ({ group, verdict, standby }))
  say(
    options.json === true
      ? JSON.stringify({ groups }, undefined, 2)
      : locatePages(sitesText(found, paintVerdict)),
  )
  process.exitCode = exitCodeOf(found)
}

/** A group without a standby would not survive the loss of its site, so it counts as degraded. */
function exitCodeOf(groups: readonly GroupVerdict[]): number {
  const isProtected = groups.every(({ standby }) => standby?.verdict === 'healthy')
  return Math.max(codeOf(groups), isProtected ? EXIT.ok : EXIT.failed)
}
