/** The profiles of the delivery ring, and the random settings of a seed. */
import { Prng } from '../../../../src/base/prng.ts'
import { NEWEST_LEVEL, SERVED_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { drawServiceSettings, LOG_SHAPE, type ServiceSettings } from '../settings.ts'
import type { Scene } from './scene.ts'

/** `retention.bytes` in the profile `subscriptions`. Kept data has a quota of half of it. */
export const SIZE_LIMIT_BYTES = 10 * LOG_SHAPE.segmentBytes

/** Each happens once in a year. */
export const EPISODES = [
  'heldReset',
  'firstReader',
  'purgedStart',
  'forward',
  'lateReader',
  'lowerHours',
  'fullQuota',
  'fullDisk',
] as const

const STEP_CHANCES = {
  outage: 0.8,
  partition: 0.7,
  leaderChanges: 0.8,
  upgrade: 0.3,
  classic: 0.7,
  pop: 0.45,
  holds: 0.7,
  declarations: 0.8,
  deletedSubscriptions: 0.8,
  deletedGroups: 0.6,
  topicRecreation: 0.65,
} as const

/** The chance of each fault and feature in a seed of each profile. `--without` removes any of them. */
const CHANCES = {
  keeping: {
    ...STEP_CHANCES,
    pull: 0.5,
    filters: 0.8,
    filterChanges: 0.3,
    skips: 0.5,
    peeks: 0.7,
    ordinaryTopic: 0.7,
    longAbsence: 0.25,
    hardLimit: 0.2,
    slowReader: 0.15,
    absentReader: 0.2,
  },
  subscriptions: {
    ...STEP_CHANCES,
    restore: 0.7,
    extensions: 0.85,
    drains: 0.6,
    fifo: 0.7,
    lite: 0.5,
    wildcard: 0.5,
    releases: 0.6,
    floods: 0.7,
    ownOffsets: 0.4,
    broadcaster: 0.25,
    keepNothing: 0.5,
    endHold: 0.8,
    shortLivedGroups: 0.4,
  },
  year: {
    ...Object.fromEntries(EPISODES.map((name) => [name, 1])),
    leaderChanges: 1,
    classic: 1,
    fifo: 1,
    amqp: 1,
    keys: 1,
    timeToLive: 1,
    deadLetters: 1,
    resets: 1,
    newGroups: 1,
    deletedGroups: 1,
    purges: 1,
    settings: 1,
    upgrade: 2 / 3,
  },
} as const

export type Profile = keyof typeof CHANCES
export type Episode = (typeof EPISODES)[number]
export type DeliveryFeature = Episode | { [Name in Profile]: keyof (typeof CHANCES)[Name] }[Profile]

export interface DeliveryPlan {
  readonly profile: Profile
  /** The format level of each broker group at the start. */
  readonly levels: readonly number[]
  /** Replaces the profile's workload. */
  readonly script?: (scene: Scene) => Promise<void>
}

/** The commands that only this ring causes. */
export const DELIVERY_RING_KINDS = ['setPeerTopics', 'mergeSubscription', 'recordDeletions', 'noteReads']

export function drawDeliverySettings(
  profile: Profile,
  seed: number,
  without: readonly string[] = [],
): ServiceSettings {
  const prng = new Prng(seed * 7541 + 61)
  const drawn = Object.entries(CHANCES[profile]).flatMap(([name, chance]) =>
    prng.chance(chance) ? (name as DeliveryFeature) : [],
  )
  const faults = new Set(drawn.filter((name) => !without.includes(name)))
  const groupCount = { keeping: prng.chance(0.6) ? 2 : 1, subscriptions: 3, year: 1 }[profile]
  const areOld = [1, 0.7, 0.5].map((chance) => prng.chance(chance) && faults.has('upgrade'))
  // The cost of a seed grows with the square of its members. Only a peer can hold back the format level.
  const isFull = prng.chance(profile === 'year' ? 1 : 0.4 / groupCount ** 2)
  const bytes = profile === 'subscriptions' ? SIZE_LIMIT_BYTES : undefined
  return {
    ...drawServiceSettings(seed),
    nodeCount: isFull ? 3 : drawn.includes('upgrade') ? 2 : 1,
    faults,
    retention: { hours: 72, bytes, awayBytes: 0 },
    linkUs: prng.pick(profile === 'year' ? [300] : [300, 3000]),
    syncUs: prng.pick([200, 1000]),
    upgradeMs: 0,
    delivery: {
      profile,
      levels: areOld.slice(0, groupCount).map((isOld) => (isOld ? SERVED_LEVEL : NEWEST_LEVEL)),
    },
  }
}
