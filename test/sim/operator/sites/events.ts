/** What happens to whole sites and to the link between them. */
import type { Event } from '../events.ts'
import { changeSeats, settle } from '../replication.ts'
import { boot, powerOff } from '../units.ts'
import type { World } from '../world.ts'
import { hostsAt, setLink, sitesOf } from './link.ts'

export const SITE_EVENTS: readonly (readonly [RegExp, Event])[] = [
  [/^lose site (\w+)$/, (world, site) => hostsAt(world, site).forEach(powerOff)],
  [/^lose most of site (\w+)$/, loseMajority],
  [
    /^boot site (\w+)$/,
    (world, site) => hostsAt(world, site).forEach((host) => host.isOn || boot(world, host)),
  ],
  [/^cut the link$/, (world) => setLink(world, 'cut')],
  [/^heal the link$/, (world) => setLink(world, 'up')],
  [/^remove the absent standbys at (\w+)$/, removeAbsentStandbys],
]

function loseMajority(world: World, site: string): void {
  hostsAt(world, site).slice(1).forEach(powerOff)
  sitesOf(world).isDisturbed = true
}

/** `dledger-cli member remove`, at the leaders of `site`. */
function removeAbsentStandbys(world: World, site: string): void {
  for (const leader of settle(world).filter(({ host }) => hostsAt(world, site).includes(host)))
    changeSeats(leader, (seats) =>
      seats.filter(
        ({ id, goal }) => goal !== 'standby' || leader.followers.some(({ data }) => data.memberId === id),
      ),
    )
}
