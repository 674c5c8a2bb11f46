/** Rule: a server or a file in use changes only after every host of the plan has run the release as the service user. */
import { BrokerError, messageOf } from '../../../base/errors.ts'
import { onAll } from '../../hosts/hosts.ts'
import type { Operator } from '../../operator.ts'
import type { HostFacts } from '../observe.ts'
import { stepText } from '../plan/plan-text.ts'
import type { Step } from '../plan/steps.ts'

/** The steps that run the release on their host. */
const RUNS_RELEASE: readonly Step['type'][] = ['upload', 'update', 'found', 'setAside']

export interface HostCheck {
  readonly facts: ReadonlyMap<string, HostFacts>
  readonly operator: Pick<Operator, 'report' | 'note'>
  /** As `Release.upload`. `undefined` in a dry run, which checks only the facts. */
  readonly upload: ((host: string) => Promise<void>) | undefined
}

/** Carries out the uploads among `steps`, and checks the hosts of the other steps. Throws as `checkHosts` does. */
export async function checkHostsOf(steps: readonly Step[], check: HostCheck): Promise<void> {
  for (const [at, step] of steps.entries())
    if (step.type === 'upload' && check.upload !== undefined)
      check.operator.report(`[${at + 1}/${steps.length}] ${stepText(step)}`)
  const hosts = steps.flatMap((step) => ('host' in step && RUNS_RELEASE.includes(step.type) ? step.host : []))
  await checkHosts(hosts, check).catch((cause: unknown) => {
    const message = `no server was changed, because not every host can run the program.\n${messageOf(cause)}`
    throw new BrokerError('INCOMPLETE', message, { cause })
  })
}

/** Gives each host a release that runs there. Throws INCOMPLETE with the faults of all hosts. */
export async function checkHosts(
  hosts: readonly string[],
  { facts, operator, upload }: HostCheck,
): Promise<void> {
  await onAll([...new Set(hosts)], async (host) => {
    const { faults = [], warnings = [] } = facts.get(host)?.fitness ?? {}
    for (const warning of warnings) operator.note(`warning: ${host}: ${warning}`)
    if (faults.length > 0)
      throw new BrokerError('INCOMPLETE', faults.map((fault) => `${host}: ${fault}`).join('\n'))
    await upload?.(host)
  })
}

/** The order in which the steps run. */
export function withUploadsFirst(steps: readonly Step[]): Step[] {
  return steps.toSorted((a, b) => Number(b.type === 'upload') - Number(a.type === 'upload'))
}
