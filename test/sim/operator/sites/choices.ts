/** The situations from which the operators of two sites start, and the steps that can follow a given state. */
import { memberDataIn } from '../messages.ts'
import { type Leader, membershipOf, settle } from '../replication.ts'
import type { World } from '../world.ts'
import { hostsAt, isLinkCut, otherSite, sitesOf } from './link.ts'

interface SiteStart {
  readonly steps: readonly string[]
  /** Adds changes of members, the loss of single hosts, and interrupted commands. */
  readonly hasRareEvents: boolean
  /** How much shorter than `--site-depth` the enumerated sequences are. */
  readonly fewerSteps: number
}

const SHARE = 'give each site a copy of conf'
const TWO_HOSTS = ['create conf for a and d; deploy conf', SHARE]
const SIX_HOSTS = ['create conf for a,b,c and d,e,f; deploy conf', SHARE]
const TWO_GROUPS = ['create conf for a and d; in conf add g1; deploy conf', SHARE]
const SPLIT = ['cut the link', 'failover west --to west']

export const SITE_STARTS: Readonly<Record<string, SiteStart>> = {
  'site events': { steps: TWO_HOSTS, hasRareEvents: false, fewerSteps: 0 },
  'site events of two groups': { steps: TWO_GROUPS, hasRareEvents: false, fewerSteps: 1 },
  'rare site events': { steps: TWO_HOSTS, hasRareEvents: true, fewerSteps: 2 },
  'rare site events of two groups': { steps: TWO_GROUPS, hasRareEvents: true, fewerSteps: 3 },
  'rare site events on six hosts': { steps: SIX_HOSTS, hasRareEvents: true, fewerSteps: 3 },
  'two active sites on six hosts': { steps: [...SIX_HOSTS, ...SPLIT], hasRareEvents: true, fewerSteps: 3 },
}

export const DRAWN_SITE_STARTS: readonly string[] = Object.keys(SITE_STARTS).filter(
  (name) => SITE_STARTS[name]?.hasRareEvents,
)

/** Leaves out what cannot apply: an operator whose site is lost, a switch to an unreachable site, a return without a failover. */
export function siteChoicesIn(world: World, hasRareEvents: boolean): string[] {
  const leaders = settle(world)
  return [
    isLinkCut(world) ? 'heal the link' : 'cut the link',
    ...Object.keys(sitesOf(world).hosts).flatMap((site) => {
      const hosts = hostsAt(world, site)
      if (!hosts.some(({ isOn }) => isOn)) return [`boot site ${site}`]
      const own = leaders.filter(({ host }) => hosts.includes(host))
      return [
        `lose site ${site}`,
        ...(hosts.every(({ isOn }) => isOn) ? [] : [`boot site ${site}`]),
        ...(!isLinkCut(world) && own.length < leaders.length ? [`switch ${site} --to ${site}`] : []),
        failoverTo(world, site),
        ...(hasSeveralClusters(world) ? [`return ${site}`] : []),
        ...(hasRareEvents ? memberChanges(world, site, own) : []),
      ]
    }),
  ]
}

export function failoverTo(world: World, site: string): string {
  const hosts = hostsAt(world, site)
  const hasMajority = 2 * hosts.filter(({ isOn }) => isOn).length > hosts.length
  return `failover ${site} --to ${site}${hasMajority ? '' : ' --allow-minority'}`
}

function hasSeveralClusters(world: World): boolean {
  const all = memberDataIn(world)
  return all.some((one) =>
    all.some(({ group, clusterId }) => group === one.group && clusterId !== one.clusterId),
  )
}

/** `leaders` are those at `site`. A member is replaced only while the rest of its site has all that it has. */
function memberChanges(world: World, site: string, leaders: readonly Leader[]): string[] {
  const hosts = hostsAt(world, site)
  const isAlone = isLinkCut(world) || hostsAt(world, otherSite(site)).every(({ isOn }) => !isOn)
  const hasStandbys = leaders.some((one) => membershipOf(one).seats.some(({ goal }) => goal === 'standby'))
  const isWhole = hosts.length > 1 && hosts.every(({ isOn }) => isOn)
  const isServing =
    leaders.length === memberDataIn(world, [hosts[0]?.name ?? '']).length &&
    leaders.length > 0 &&
    leaders.every(({ followers }) => hosts.every((host) => followers.some((one) => one.host === host)))
  const without = isAlone ? ` --without-site ${otherSite(site)}` : ''
  return [
    ...(isAlone && hasStandbys ? [`remove the absent standbys at ${site}`] : []),
    ...(isWhole ? [`lose most of site ${site}`] : []),
    ...(isWhole && isServing ? [`replace the disk of ${hosts.at(-1)?.name}; deploy ${site}${without}`] : []),
  ]
}
