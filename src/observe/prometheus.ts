/**
 * The Prometheus page. Each part of a member reports its metrics as families at scrape time, and `prom-client` formats
 * them. The library is loaded by the first scrape, so the CLI and a member that nobody scrapes do not pay for it.
 */
import type { Counter, Histogram } from '../base/metrics.ts'
import { Slices } from './slices.ts'

export type Labels = Readonly<Record<string, string>>

/** One value of a family, under its own labels. */
export interface Sample<Value> {
  readonly labels?: Labels
  readonly value: Value
}

/** All series of one name. */
export type Family =
  | {
      readonly type: 'counter'
      readonly name: string
      readonly help: string
      readonly samples: readonly Sample<Counter | number>[]
    }
  | {
      readonly type: 'gauge'
      readonly name: string
      readonly help: string
      readonly samples: readonly Sample<number>[]
    }
  | {
      readonly type: 'histogram'
      readonly name: string
      readonly help: string
      readonly samples: readonly Sample<Histogram>[]
    }

/** A metric as `prom-client` collects it. A value's `metricName` overrides the name, as a histogram's series need. */
export interface Collected {
  readonly name: string
  readonly help: string
  readonly type: string
  readonly values: readonly Series[]
}

interface Series {
  readonly metricName?: string
  readonly labels: Readonly<Partial<Record<string, string | number>>>
  readonly value: number
}

/** `Registry.getMetricsAsString`, which the library's type declarations omit. */
interface Formatter {
  getMetricsAsString(metric: { get(): Collected }): Promise<string>
}

/** A large family is formatted in parts of this many samples. */
const SAMPLES_PER_STEP = 64

/** The text of the page. `common` is on every series. Yields to the event loop between slices. */
export async function exposition(families: readonly (Family | Collected)[], common: Labels): Promise<string> {
  const { Registry } = await import('prom-client')
  const formatter = new Registry() as unknown as Formatter
  const slices = new Slices()
  let page = ''
  for (const family of families) {
    let isFirst = true
    for (const values of stepsOf(family, common)) {
      const { name, help, type } = family
      const text = await formatter.getMetricsAsString({ get: () => ({ name, help, type, values }) })
      page += `${isFirst ? text : withoutHeader(text)}\n`
      isFirst = false
      if (slices.isOver) await slices.next()
    }
  }
  return page
}

/** Yields at least once, so that a family without samples still has its HELP and TYPE lines. */
function* stepsOf(family: Family | Collected, common: Labels): Generator<readonly Series[]> {
  if ('values' in family) {
    yield family.values.map((series) => ({ ...series, labels: { ...common, ...series.labels } }))
    return
  }
  const samples: readonly Sample<Counter | Histogram | number>[] = family.samples
  for (let at = 0; at === 0 || at < samples.length; at += SAMPLES_PER_STEP) {
    yield samples
      .slice(at, at + SAMPLES_PER_STEP)
      .flatMap(({ labels, value }) => seriesOf(family.name, Object.assign({}, common, labels), value))
  }
}

function seriesOf(name: string, labels: Labels, value: Counter | Histogram | number): readonly Series[] {
  if (typeof value === 'number') return [{ labels, value }]
  if ('value' in value) return [{ labels, value: value.value }]
  const counts = value.cumulative()
  return [
    ...counts.map((count, at) => ({
      metricName: `${name}_bucket`,
      labels: Object.assign({}, labels, { le: String(value.bounds[at] ?? '+Inf') }),
      value: count,
    })),
    { metricName: `${name}_sum`, labels, value: value.sum },
    { metricName: `${name}_count`, labels, value: counts.at(-1) ?? 0 },
  ]
}

/** Drops the HELP and TYPE lines, which a page may have only once for each name. */
function withoutHeader(text: string): string {
  return text.slice(text.indexOf('\n', text.indexOf('\n') + 1) + 1)
}
