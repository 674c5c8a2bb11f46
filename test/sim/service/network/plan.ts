/** The random settings of a seed of the network ring. */
import { nodeId } from '../../../../src/base/brand.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { drawServiceSettings, type ServiceSettings } from '../settings.ts'

/** Each strikes the leader, a follower and a client port. */
export const MEMBER_FAULTS = ['blackHole', 'heavyLoss', 'trickle', 'stalledConnection'] as const
const FEATURES = [
  ...MEMBER_FAULTS,
  'atLeader',
  'atFollower',
  'atClients',
  'slowEverywhere',
  'backToBack',
] as const

export type MemberFault = (typeof MEMBER_FAULTS)[number]
export type NetworkFeature = (typeof FEATURES)[number]

/** Every seed has every feature that `without` does not name. In even seeds, member 1 is the preferred leader. */
export function drawNetworkSettings(seed: number, without: readonly string[] = []): ServiceSettings {
  const prng = new Prng(seed * 7573 + 59)
  return {
    ...drawServiceSettings(seed),
    faults: new Set(FEATURES.filter((feature) => !without.includes(feature))),
    retention: { hours: 72, bytes: undefined, awayBytes: 0 },
    linkUs: prng.pick([200, 1000, 15_000]),
    syncUs: prng.pick([200, 2000]),
    upgradeMs: 0,
    priorities: new Map(seed % 2 === 0 ? [[nodeId(1), 1]] : []),
    hasNetworkFaults: true,
    // The default interval of 75 ms. A longer one lowers the round trip at which a leader loses its quorum.
    heartbeatTicks: 1,
  }
}
