/** The link between the two sites, and the side of it from which an operator works. */
import { broken } from '../../../../src/base/assert.ts'
import { type Host, hostNamed, type Sites, type World } from '../world.ts'

export function sitesOf({ sites }: World): Sites {
  return sites ?? broken('each site has an operator')
}

export function hostsAt(world: World, site: string): Host[] {
  return (sitesOf(world).hosts[site] ?? []).map((name) => hostNamed(world, name))
}

export function siteOf(world: World, host: Host): string {
  return hostsAt(world, 'east').includes(host) ? 'east' : 'west'
}

export function otherSite(site: string): string {
  return site === 'east' ? 'west' : 'east'
}

export function isLinkCut({ hosts }: World): boolean {
  return Object.values(hosts).some(({ isCutOff }) => isCutOff)
}

export function setLink(world: World, state: 'cut' | 'up'): void {
  const own = hostsAt(world, sitesOf(world).here)
  for (const host of Object.values(world.hosts)) host.isCutOff = state === 'cut' && !own.includes(host)
}

/** The operator of `site` acts next. */
export function moveTo(world: World, site: string): void {
  sitesOf(world).here = site
  if (isLinkCut(world)) setLink(world, 'cut')
}
