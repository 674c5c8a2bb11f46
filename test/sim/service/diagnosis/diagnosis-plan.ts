/** The random settings of a seed of the diagnosis ring, and its coverage targets. */
import { Prng } from '../../../../src/base/prng.ts'
import { drawServiceSettings, type ServiceSettings } from '../settings.ts'

const CHANCES = { crash: 0.4, transfer: 0.4, partition: 0.3, secondGroup: 0.2, pauses: 0.7 } as const

export type DiagnosisFeature = keyof typeof CHANCES

/**
 * `run` and `single` are the TypeScript client with `run` and with single receives. `bare` is a gRPC client with neither a
 * telemetry stream nor our header, as that of release 1.1.0, and `stream` is an official one. `pull` and `lite` use gRPC.
 */
export const PROTOCOLS = [
  'run',
  'single',
  'bare',
  'stream',
  'http',
  'pull',
  'classic',
  'pop',
  'amqp',
  'mqtt',
  'share',
  'lite',
] as const
const TOPIC_TYPES = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION', 'PRIORITY'] as const
export const NO_LIMITS = { deliveryRateMax: 0, inFlightMax: 0 }
/** Half of the subjects get one of these. */
const LIMITS = [
  { deliveryRateMax: 1, inFlightMax: 0 },
  { deliveryRateMax: 0, inFlightMax: 2 },
  { deliveryRateMax: 1, inFlightMax: 1 },
]

export type Protocol = (typeof PROTOCOLS)[number]
export type TopicType = (typeof TOPIC_TYPES)[number] | 'LITE'

/** A consumer group, a JMS queue, an MQTT session or a share, with a topic of its own. */
export interface Subject {
  readonly name: string
  readonly topic: string
  readonly protocol: Protocol
  readonly type: TopicType
  /** 0 for no limit. Each applies to all broker groups separately. */
  readonly limits: { readonly deliveryRateMax: number; readonly inFlightMax: number }
}

/** The tally names that diagnosis-script.ts must reach. */
export const DIAGNOSIS_TARGETS: readonly string[] = [
  ...PROTOCOLS.flatMap((protocol) => [`running ${protocol} consumer judged`, `exact ${protocol} lag judged`]),
  ...TOPIC_TYPES.map((type) => `exact ${type} lag judged`),
  ...['no-consumer', 'paused', 'held', 'slow', 'throttled', 'none'].map((cause) => `cause ${cause} judged`),
  'delivery rate used up',
  'in-flight limit used up',
  'absent consumer judged',
  'answer with a warning',
].map((name) => `reached: ${name}`)

/** `without` leaves the other features of a seed unchanged. */
export function drawDiagnosisSettings(seed: number, without: readonly string[] = []): ServiceSettings {
  const prng = new Prng(seed * 7589 + 67)
  const drawn = (Object.keys(CHANCES) as DiagnosisFeature[]).filter((name) => prng.chance(CHANCES[name]))
  // A send that a fault interrupts may be stored in both broker groups, so the lag would have no upper bound.
  const features = drawn.includes('secondGroup') ? (['secondGroup', 'pauses'] as const) : drawn
  return {
    ...drawServiceSettings(seed),
    nodeCount: drawn.includes('secondGroup') ? 1 : 3,
    faults: new Set(features.filter((feature) => !without.includes(feature))),
    faultMs: 150_000,
    retention: { hours: 72, bytes: undefined, awayBytes: 0 },
    linkUs: prng.pick([200, 3000]),
    syncUs: prng.pick([200, 2000]),
    upgradeMs: 0,
    hasDiagnosis: true,
  }
}

/** Every five seeds pair each protocol with each type of topic that it can read. */
export function subjectsOf({ seed, faults }: ServiceSettings): Subject[] {
  return PROTOCOLS.flatMap((protocol, at): Subject[] => {
    // These clients would need a connection to each broker group.
    if (faults.has('secondGroup') && ['pull', 'classic', 'pop', 'lite'].includes(protocol)) return []
    const isPlain = isMqtt(protocol) || protocol === 'amqp'
    const drawn = (isPlain ? undefined : TOPIC_TYPES[(seed + at) % TOPIC_TYPES.length]) ?? 'NORMAL'
    const type = protocol === 'lite' ? 'LITE' : drawn
    const topic = `${protocol}-topic`
    const limits = (isMqtt(protocol) ? undefined : LIMITS[(seed + at) % (2 * LIMITS.length)]) ?? NO_LIMITS
    return [{ name: protocol === 'amqp' ? topic : `${protocol}-reader`, topic, protocol, type, limits }]
  })
}

export function commitsOffsets(protocol: Protocol): boolean {
  return protocol === 'pull' || protocol === 'classic'
}

export function isMqtt(protocol: Protocol): boolean {
  return protocol === 'mqtt' || protocol === 'share'
}
