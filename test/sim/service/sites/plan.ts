/** The random settings of a seed of the site ring. */
import { Prng } from '../../../../src/base/prng.ts'
import { BY_SIZE, drawServiceSettings, LOG_SHAPE, type ServiceSettings } from '../settings.ts'

/** The chance of each fault and feature. `--without` removes any of them, and leaves the other draws unchanged. */
const CHANCES = {
  crash: 0.6,
  // Interrupts failovers and returns.
  powerCut: 0.5,
  partition: 0.6,
  breaks: 0.4,
  // Lets retention pass a site that is cut off.
  outage: 0.3,
  secondGroup: 0.45,
  memberChanges: 0.4,
  topicRecreation: 0.5,
  topicRestore: 0.3,
  ledger: 0.4,
  grpc: 0.4,
  classic: 0.5,
  mqtt: 0.5,
  amqp: 0.35,
} as const

export type SiteFeature = keyof typeof CHANCES

const SWITCHES = ['switch', 'switchCut'] as const
/** `failBack` and `unheard` return to the first site before `site return`. Only in `failBack` have the sites met. */
const DISASTERS = ['failover', 'lostInSwitch', 'bothSites', 'failBack', 'unheard'] as const

export type Disaster = (typeof DISASTERS)[number]
export type Story = (typeof SWITCHES)[number] | Disaster

export interface SitePlan {
  /** The members of each group at either site. */
  readonly east: number
  readonly west: number
  readonly stories: readonly Story[]
}

/** The cost of a seed grows with the square of its members, so two groups are seldom large. */
// biome-ignore format: a table
const SIZES = {
  oneGroup: [[1, 1], [1, 1], [1, 3], [3, 1], [3, 2], [3, 3]],
  twoGroups: [[1, 1], [1, 1], [1, 1], [1, 1], [1, 1], [1, 1], [1, 1], [1, 2], [1, 3], [3, 1]],
} as const

export function drawSiteSettings(seed: number, without: readonly string[] = []): ServiceSettings {
  const prng = new Prng(seed * 7541 + 47)
  const drawn = (Object.keys(CHANCES) as SiteFeature[]).filter((name) => prng.chance(CHANCES[name]))
  const [east, west] = prng.pick<readonly [number, number]>(
    drawn.includes('secondGroup') ? SIZES.twoGroups : SIZES.oneGroup,
  )
  const disaster = DISASTERS[seed % DISASTERS.length] ?? 'failover'
  const other = prng.pick<Story>([...SWITCHES, ...SWITCHES, ...SWITCHES, ...SWITCHES, 'failover'])
  const faults = new Set(drawn.filter((fault) => !without.includes(fault)))
  const settings = drawServiceSettings(seed)
  return {
    ...settings,
    // Each site has a spare host for a new member.
    nodeCount: east + west + 2,
    faults,
    retention: { ...settings.retention, ...BY_SIZE, bytes: prng.pick([4, 8]) * LOG_SHAPE.segmentBytes },
    linkUs: prng.pick([300, 3000, 30_000]),
    upgradeMs: 0,
    sites: { east, west, stories: prng.pick([[disaster], [disaster], [other, disaster], [disaster, other]]) },
  }
}
