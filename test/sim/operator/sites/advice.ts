/** The operator of one site, who brings the hardware back and then does what `site status` and the commands say. */
import type { GroupVerdict } from '../../../../src/health/status/status-facts.ts'
import { adviceAfter } from '../advice.ts'
import { verdictsFrom } from '../cluster.ts'
import type { Outcome } from '../commands.ts'
import { checkHealth } from '../invariants.ts'
import { writersIn } from '../messages.ts'
import type { Sequence } from '../sequence.ts'
import { answers, Violation, type World } from '../world.ts'
import { failoverTo } from './choices.ts'
import { endpointsAt } from './endpoints.ts'
import { checkSiteHealth } from './invariants.ts'
import { shortcutOfSwitch } from './stalled-switch.ts'
import { hostsAt, isLinkCut, sitesOf } from './link.ts'

/** `undefined` once `site status` is healthy and a plain deploy has succeeded. Throws `Violation`. */
export async function nextSiteStep(sequence: Sequence): Promise<string | undefined> {
  const { world, outcome } = sequence
  const sites = sitesOf(world)
  const deploy = `deploy ${sites.here}`
  const advised = outcome?.status === 'failed' ? adviceOfError(world, outcome) : undefined
  if (advised !== undefined) return advised
  const repairs = repairsOf(world)
  if (repairs.length > 0) return (await shortcutOfSwitch(sequence)) ?? repairs.join('; ')
  if (outcome?.status === 'failed' && outcome.command.line === deploy)
    throw new Violation('deploy fails, and its message gives no advice that applies')
  await checkViews(world)
  const verdicts = await verdictsFrom(world, endpointsAt(world, Object.keys(sites.hosts)))
  checkWriters(world, verdicts)
  // Advice that has just been followed leaves its alternative, which is to start the members: a deploy does that.
  const step = adviceOfStatus(world, verdicts)
  if (step !== undefined && step !== outcome?.command.line) return step
  if (outcome?.command.line !== deploy || outcome.status !== 'done') return deploy
  const ill = verdicts.find(({ verdict, standby }) => verdict !== 'healthy' || standby?.verdict !== 'healthy')
  if (ill !== undefined)
    throw new Violation(
      `deploy succeeds, but status finds: ${ill.findings.map(({ text }) => text).join('; ')}`,
    )
  checkHealth(world)
  checkSiteHealth(world, sites)
  return undefined
}

function repairsOf(world: World): string[] {
  const lost = Object.keys(sitesOf(world).hosts).filter((site) =>
    hostsAt(world, site).some(({ isOn }) => !isOn),
  )
  return [...lost.map((site) => `boot site ${site}`), ...(isLinkCut(world) ? ['heal the link'] : [])]
}

/** The hardware is repaired first, so the advice for absent hosts does not apply. */
function adviceOfError(world: World, outcome: Outcome): string | undefined {
  const { here } = sitesOf(world)
  const { error, output, command } = outcome
  if (/finish "site failover" first/.test(error)) {
    const [, site = here] =
      /The latest one was to (\w+)/.exec(error) ?? /the failover to (\w+) was begun/.exec(output) ?? []
    return hostsAt(world, site).some(answers) ? failoverTo(world, site) : undefined
  }
  const [, led] = /(\w+) still has a leader at site .*--broker-group selects/.exec(error) ?? []
  if (led !== undefined) {
    const group = world.backups.find((one) => one.group !== led)?.group
    return group && command.flags['broker-group'] === undefined
      ? `${command.line} --broker-group ${group}`
      : undefined
  }
  if (repairsOf(world).length > 0) return undefined
  if (/Only if that site is lost/.test(error)) return undefined
  return adviceAfter(world, outcome)
}

function adviceOfStatus(world: World, verdicts: readonly GroupVerdict[]): string | undefined {
  const text = verdicts.flatMap(({ advice, standby }) => [...advice, ...(standby?.advice ?? [])]).join('\n')
  if (/site return/.test(text)) return `return ${sitesOf(world).here}`
  const [, site] = /run: \S+ site switch --to (\w+)/.exec(text) ?? []
  return site && `switch ${sitesOf(world).here} --to ${site}`
}

function checkWriters(world: World, verdicts: readonly GroupVerdict[]): void {
  const writers = writersIn(world)
  for (const { group, verdict } of verdicts)
    if (verdict === 'healthy' && writers.filter(({ data }) => data.group === group).length > 1)
      throw new Violation(`status calls ${group} healthy, although two of its clusters accept writes`)
}

/** From the addresses of either site alone, `status` shows each group once, and calls only its writer healthy. */
async function checkViews(world: World): Promise<void> {
  const writerIds = writersIn(world).map(({ data }) => data.clusterId)
  for (const site of Object.keys(sitesOf(world).hosts)) {
    const verdicts = await verdictsFrom(world, endpointsAt(world, [site]))
    for (const { group, verdict, clusterId } of verdicts) {
      if (verdicts.filter((one) => one.group === group).length > 1)
        throw new Violation(`status at ${site} shows two clusters of ${group}`)
      if (verdict === 'healthy' && !writerIds.includes(clusterId))
        throw new Violation(`status at ${site} calls a cluster of ${group} healthy that accepts no writes`)
    }
  }
}
