/** Replaces the data of the members with verified backups, and starts them. A repeat skips the restored members. */
import { PassThrough } from 'node:stream'
import { z } from 'zod'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { brokerUnitOf, dataDirectoryOf, memberConfigPathOf } from '../deployment/host-set.ts'
import { memberConfig } from '../deployment/host-files.ts'
import { INSTALL_OPTIONS } from '../deployment/install-script.ts'
import { type Hosts, onAll } from '../hosts/hosts.ts'
import { PENDING_DIRECTORY } from '../deploy/observe.ts'
import { type BackupSource, COPY_MS_MAX } from './backup-source.ts'
import { clearScript, pruneScript } from './data-scripts.ts'
import type { GroupPlan, Target } from './restore-plan.ts'

const IDENTITY = z.object({ clusterId: z.string(), memberId: z.int() })

export interface Job extends Target {
  readonly plan: GroupPlan
}

export interface RestorePorts {
  readonly hosts: Hosts
  readonly source: BackupSource
  readonly report: (line: string) => void
}

/** Rejects unless the program on each host accepts the configuration that the restore would install. */
export async function checkConfigurations(job: Job, hosts: Hosts): Promise<void> {
  await onAll(job.set.hosts, (host) =>
    hosts.run(host, withConfig(job, host, 'dledger broker -c "$config" --print-config')),
  )
}

/** Rule: every old member stops before any data changes, so no group accepts messages that the restore then drops. */
export async function restoreMembers(jobs: readonly Job[], ports: RestorePorts): Promise<void> {
  const { hosts, report } = ports
  const remaining = new Map<Job, string[]>()
  for (const job of jobs) {
    const ids = await restoredIds(job, hosts)
    const names = job.set.hosts.filter((_, at) => ids[at] === undefined)
    names.push(...job.standbyHosts.filter((host) => job.plan.oldData[host] !== 'none'))
    if (names.length > 0) remaining.set(job, names)
  }
  for (const [job, names] of remaining) {
    report(`Stopping ${job.group.name} on ${names.join(', ')}`)
    await onAll(names, (host) => hosts.run(host, stopScript(job)))
  }
  for (const [{ set, plan }, names] of remaining) {
    const data = dataDirectoryOf(set, plan.group)
    await onAll(names, (host) =>
      hosts.run(host, pruneScript(data, plan.copies[host]), { timeoutMs: COPY_MS_MAX }),
    )
  }
  for (const [job, names] of remaining) {
    const restored = names.filter((host) => job.set.hosts.includes(host))
    if (restored.length > 0) report(`Restoring ${job.group.name} on ${restored.join(', ')}`)
    await onAll(names, (host) => restoreMember(job, host, ports))
  }
  for (const job of jobs) {
    report(`Starting ${job.group.name}`)
    await startGroup(job, hosts)
  }
}

/** The member id on each host; `undefined` where the data is old, missing or damaged. */
function restoredIds({ set, group, plan }: Job, hosts: Hosts): Promise<(number | undefined)[]> {
  const path = `${dataDirectoryOf(set, group.name)}/${IDENTITY_PATH}`
  return onAll(set.hosts, async (host) => {
    const text = await hosts.run(host, `[ ! -e ${path} ] || cat ${path}`)
    if (!text.includes(`"${plan.clusterId}"`)) return undefined
    const { clusterId, memberId } = IDENTITY.parse(JSON.parse(text))
    return clusterId === plan.clusterId ? memberId : undefined
  })
}

function stopScript({ set, group }: Job): string {
  return `systemctl stop ${brokerUnitOf(set, group.name)}`
}

async function restoreMember(job: Job, host: string, { hosts, source }: RestorePorts): Promise<void> {
  const { set, group, plan } = job
  const fate = plan.oldData[host]
  const clear = clearScript(
    dataDirectoryOf(set, group.name),
    plan.clusterId,
    fate !== 'deleted' && fate !== 'none',
  )
  await hosts.run(host, `${stopScript(job)}\n${clear}`, { timeoutMs: COPY_MS_MAX })
  if (job.standbyHosts.includes(host)) return
  const input = new PassThrough()
  const script = withConfig(
    job,
    host,
    `dledger-cli snapshot restore - -c "$config" --cluster-id ${plan.clusterId}`,
  )
  const results = await Promise.allSettled([
    source.export(plan, input).finally(() => input.end()),
    hosts.run(host, script, { input, timeoutMs: COPY_MS_MAX }).catch((error: unknown) => {
      input.on('error', () => {}).destroy(new Error(`${host} stopped reading the backup`))
      throw error
    }),
  ])
  const failures = results.flatMap((one) => (one.status === 'rejected' ? messageOf(one.reason) : []))
  if (failures.length > 0) throw new BrokerError('INCOMPLETE', failures.join('\n'))
}

/** A group that is restored at its saved addresses has its saved member ids, so the configuration follows the data. */
async function startGroup(job: Job, hosts: Hosts): Promise<void> {
  const { set, group } = job
  const memberIds = (await restoredIds(job, hosts)).filter((id) => id !== undefined)
  if (memberIds.length < set.hosts.length)
    throw new BrokerError('INCOMPLETE', `a member of ${group.name} has lost its restored data`)
  const [path, unit] = [memberConfigPathOf(set, group.name), brokerUnitOf(set, group.name)]
  const script = `install ${INSTALL_OPTIONS.private} "$config" ${path}
sync ${path}
systemctl enable --quiet --now ${unit} || fail "$(journalctl --unit ${unit} --lines 5 --output cat)"
rm -f ${PENDING_DIRECTORY}/${unit}`
  await onAll(set.hosts, (host) =>
    hosts.run(host, withConfig({ set, group: { ...group, memberIds } }, host, script)),
  )
}

/** Runs `script` with the member's configuration in the temporary file `$config`. */
function withConfig({ set, group }: Pick<Target, 'set' | 'group'>, host: string, script: string): string {
  return `config=$(mktemp /etc/dledger/.restore-XXXXXX.yaml)
trap 'rm -f "$config"' EXIT
printf %s ${shellWord(memberConfig(set, group, host))} >"$config"
${script}`
}
