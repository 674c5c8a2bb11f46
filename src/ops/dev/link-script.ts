/** Translates between the lines of the partition scripts (jepsen-like/scripts/dev.sh) and a development cluster. */
import { UsageError } from '../exit-codes.ts'
import { type ClusterState, DELAY_MS_MAX, type LinkFault } from './control.ts'
import { faultLines } from './link-table.ts'

/**
 * Each line starts with its kind: `host` for the table of hosts in lib.sh, `told` for the ids and the leader of `group`,
 * and `report` for the script `status`. The client endpoint of a member stands for its host.
 */
export function scriptLines({ members, faults, healsInMs }: ClusterState, group: string): string[] {
  const own = members.filter((member) => member.group === group)
  if (own.length === 0)
    throw new UsageError(`DLEDGER_BROKER_GROUP: the cluster has no broker group ${JSON.stringify(group)}`)
  const endpoints = members.map(({ endpoint }) => endpoint)
  const report = faults.length === 0 ? ['No link has a fault.'] : faultLines(faults, endpoints)
  if (healsInMs !== undefined) report.push(`The cluster heals itself in ${Math.ceil(healsInMs / 1_000)} s.`)
  return [
    ...members.map((one) => `host ${hostOf(one)} ${own.includes(one) ? one.endpoint : '-'}`),
    ...own.map((one, at) => `told ${at + 1} ${hostOf(one)}`),
    ...own.filter(({ leads }) => leads).map((one) => `told leader ${hostOf(one)}`),
    ...report.map((line) => `report ${line}`),
  ]
}

/** Reads lines `FROM TO` for a cut and `FROM TO DELAY_MS JITTER_MS` for a delay. Throws `UsageError`. */
export function parseFaults(text: string, { members }: ClusterState): LinkFault[] {
  if (members.length === 1) throw new UsageError('a single member has no links: start dev with --nodes 3')
  const lines = text.split('\n').filter((line) => line !== '')
  if (lines.length === 0) throw new UsageError('the fault affects no link between two members')
  const memberAt = (host?: string): number => members.findIndex((one) => hostOf(one) === host) + 1
  return lines.map((line) => {
    const [from, to, delay, jitter = '0'] = line.split(' ')
    const effect =
      delay === undefined ? { isCut: true } : { delayMs: parseMs(delay), jitterMs: parseMs(jitter) }
    return { from: memberAt(from), to: memberAt(to), ...effect }
  })
}

/** The scripts write hosts without brackets. */
function hostOf({ endpoint }: ClusterState['members'][number]): string {
  return endpoint.replaceAll(/[[\]]/g, '')
}

function parseMs(text: string): number {
  if (Number(text) <= DELAY_MS_MAX) return Number(text)
  throw new UsageError(`'${text}' is not a number of milliseconds from 0 to ${DELAY_MS_MAX}`)
}
