/** The source of each value that the manual marks. */
import { planMemory } from '../../../src/base/memory/memory-plan.ts'
import { MIB } from '../../../src/base/units.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { configKeys } from '../../../src/config/config-keys.ts'
import { brokerSchema } from '../../../src/config/config-schema.ts'
import { PROGRAM_VERSION } from '../../../src/observe/version.ts'
import { constantOf } from '../../support/source/constants.ts'
import { textOf } from '../../support/tree.ts'

/** A number is a count, bytes or milliseconds. A string is printed as it is. */
type Fact = number | string
type Entry = [name: string, fact: Fact]

const HOUR_MS = 3_600_000
/** Capacity planning uses this share of the lowest rate that a group carried with enough consumers, at any round trip. */
const PLANNED_SHARE = 0.7
const MEMORY_LIMITS_MIB = [384, 512, 1024, 2048]

const runs = JSON.parse(textOf('docs/figures.json')) as Record<string, Record<string, Fact>>
const facts = new Map<string, Fact>([
  ['level', NEWEST_LEVEL],
  ['version', PROGRAM_VERSION],
  ['measuredVersions', [...new Set(Object.values(runs).map((run) => run.version))].join(' and ')],
  ...Object.entries(runs).flatMap(([run, figures]) => prefixed(run, figures)),
  ...defaults(),
  ...ratios('job'),
  ...ratios('stock'),
  ...ratios('stock-controller'),
  ...memoryPlans(),
  ...sizing(),
])

/** Throws if the name has no source. */
export function factOf(name: string): Fact {
  return facts.get(name) ?? constantOf(name)
}

function prefixed(prefix: string, values: Record<string, Fact>): Entry[] {
  return Object.entries(values).map(([key, value]) => [`${prefix}.${key}`, value])
}

function defaults(): Entry[] {
  return configKeys(brokerSchema).flatMap(({ name, schema, type, defaultText }): Entry[] => {
    // An optional key states its default only as text.
    const { data } = schema.safeParse(/^`(.+)`$/.exec(defaultText ?? '')?.[1])
    if (typeof data !== 'number') return []
    return [[`config.${name}`, type === 'duration (hours)' ? data * HOUR_MS : data]]
  })
}

/** dledger relative to a peer, such as `job.flow.nats.perSecondRatio`. A loss is bold. */
function ratios(run: string): Entry[] {
  return prefixed(run, runs[run] ?? {}).flatMap(([name, ratio]): Entry[] => {
    if (!name.endsWith('Ratio') || typeof ratio !== 'number') return []
    const isLoss = name.endsWith('perSecondRatio') ? ratio < 1 : ratio > 1
    return [[name, isLoss ? `**${ratio.toFixed(2)}**` : ratio.toFixed(2)]]
  })
}

/** Such as `memory.512.workingBytes`. Sizes are rounded down to MiB, as in a member's messages. */
function memoryPlans(): Entry[] {
  return MEMORY_LIMITS_MIB.flatMap((limit) =>
    Object.entries(planMemory(limit * MIB)).map(
      ([key, value]): Entry => [
        `memory.${limit}.${key}`,
        key.endsWith('Bytes') ? value - (value % MIB) : value,
      ],
    ),
  )
}

/** The example of docs/operating/capacity.md. */
function sizing(): Entry[] {
  const { 'stock-capacity': carried, capacity } = runs as Record<string, Record<string, number>>
  const planned = (client: string): number => {
    const rates = Object.entries(carried).flatMap(([name, rate]) =>
      name.startsWith(client) && /(?<!\.latency)\.perSecond$/.test(name) ? [rate] : [],
    )
    return Math.round((Math.min(...rates) * PLANNED_SHARE) / 100) * 100
  }
  const perSecond = planned('')
  const retentionSeconds = constantOf('RETENTION_HOURS_DEFAULT') * 3600
  return prefixed('sizing', {
    share: PLANNED_SHARE,
    perSecond,
    classicPerSecond: planned('java-classic'),
    logGigabytes: Math.ceil((perSecond * capacity.logBytes * retentionSeconds) / 1e9),
    writtenMegabytes: Math.ceil((perSecond * capacity.writtenBytes) / 1e6),
    outMegabits: Math.ceil((perSecond * capacity.outBytes * 8) / 1e6),
  })
}
