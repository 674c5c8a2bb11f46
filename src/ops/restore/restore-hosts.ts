/** What a restore does to the hosts around their data: it installs what a new host lacks, and pauses the backups. */
import { BACKUP_UNIT, NAMESRV_UNIT } from '../deployment/host-set.ts'
import type { OpenedDeployment } from '../deploy/open-deployment.ts'
import { neededSecrets } from '../deploy/certificates.ts'
import { BACKUP_TIMER_UNIT, observeHosts } from '../deploy/observe.ts'
import type { Hosts } from '../hosts/hosts.ts'
import { checkMember, factsOf } from '../deploy/plan-group.ts'
import { planHost } from '../deploy/plan-host.ts'
import type { Update } from '../deploy/steps.ts'
import type { Target } from './restore-plan.ts'

/** A scheduled backup could prune the chosen point while it is being read. */
export const PAUSE_BACKUPS = `systemctl stop ${BACKUP_TIMER_UNIT} ${BACKUP_UNIT} 2>/dev/null || [ $? = 5 ]`
export const RESUME_BACKUPS = `if systemctl --quiet is-enabled ${BACKUP_TIMER_UNIT} 2>/dev/null; then systemctl start ${BACKUP_TIMER_UNIT}; fi`

export interface Installation {
  /** Stops no server, and replaces no program, unit or configuration. */
  readonly before: Update
  /** Enables the units, once the members have data. */
  readonly after: Update
}

/** One for each host of `targets`. Throws ILLEGAL_OPERATION if a host belongs to another deployment. */
export async function planInstallations(
  { directory, deployment, security, hosts }: OpenedDeployment & { readonly hosts: Hosts },
  targets: readonly Target[],
  program: string,
  nowMs: number,
): Promise<Installation[]> {
  const sets = [...new Set(targets.map(({ set }) => set))]
  // The data is about to be replaced, so it may be damaged or fenced.
  const observed = { hosts: await observeHosts(sets, hosts, { skipsData: true }) }
  const options = {
    directory,
    tlsNames: deployment.tlsNames,
    administrator: security?.credentials,
    replacesFirstUser: false,
    renewsAll: false,
    nowMs,
  }
  const installations: Installation[] = []
  for (const set of sets) {
    const groups = targets.filter((target) => target.set === set).map(({ group }) => group)
    for (const host of set.hosts) {
      const facts = factsOf(observed, host)
      for (const group of groups) checkMember(set, group, host, facts)
      const whole = planHost(
        set,
        host,
        facts,
        facts.program || program,
        groups.map(({ name }) => name),
      )
      const secrets = (await neededSecrets(set, host, facts, options)).map((file) => ({
        ...file,
        before: undefined,
      }))
      const files = [...secrets, ...whole.files.filter(({ before }) => before === undefined)]
      const restarts = whole.restarts.filter((unit) => unit === NAMESRV_UNIT && !facts.active.has(unit))
      installations.push({
        before: { ...whole, files, restarts, enables: [], interrupts: [] },
        after: { ...whole, files: [], program: undefined, restarts: [], interrupts: [] },
      })
    }
  }
  return installations
}
