/** The results of `compare`, and their table in Markdown. */
import { median } from '../report.ts'
import { ratiosOf } from '../rounds.ts'

export const BATCH = 16
const TABLE = /(?<=<!-- peers -->\n)[^]*(?=<!-- \/peers -->)/

/** One turn of one system. CPU times are per message. */
export interface Round {
  readonly perSecond: number
  readonly p50Ms: number
  readonly serverCpuMicros: number
  readonly driverCpuMicros: number
  /** The peak resident memory of the largest node. */
  readonly megabytes: number
  readonly failed: number
}

export interface SystemResults {
  readonly name: string
  readonly setup: string
  readonly single: readonly Round[]
  readonly batch: readonly Round[]
}

export interface Results {
  readonly machine: string
  readonly seconds: number
  /** dledger is first. */
  readonly systems: readonly SystemResults[]
}

export type Measure = readonly [load: 'single' | 'batch', field: keyof Round]

/** `better` is absent where the figure does not describe the system. */
const ROWS: readonly (readonly [title: string, Measure, better?: 'higher' | 'lower'])[] = [
  ['Single sends, messages/s', ['single', 'perSecond'], 'higher'],
  ['Single sends, median latency, ms', ['single', 'p50Ms'], 'lower'],
  ['Single sends, server CPU per message, µs', ['single', 'serverCpuMicros'], 'lower'],
  ['Single sends, memory of a node, MB', ['single', 'megabytes'], 'lower'],
  [`Batches of ${BATCH}, messages/s`, ['batch', 'perSecond'], 'higher'],
  [`Batches of ${BATCH}, server CPU per message, µs`, ['batch', 'serverCpuMicros'], 'lower'],
  [`Batches of ${BATCH}, memory of a node, MB`, ['batch', 'megabytes'], 'lower'],
  ['Driver CPU per single send, µs', ['single', 'driverCpuMicros']],
  ['Driver CPU per batched message, µs', ['batch', 'driverCpuMicros']],
]

/** The value of each round. */
export function valuesOf(system: SystemResults, [load, field]: Measure): number[] {
  return system[load].map((round) => round[field])
}

export function figure(value: number): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: 3 })
}

/** A peer's cell also has dledger's figure relative to it, and is marked where dledger is behind. */
export function tableOf({ systems, machine, seconds }: Results): string {
  const [ours] = systems
  if (ours === undefined) throw new Error('the results have no system')
  const rows = ROWS.map(([title, measure, better]) => [
    title,
    ...systems.map((system) => {
      const values = valuesOf(system, measure)
      const text = figure(median(values))
      if (system === ours || better === undefined) return text
      const ratio = median(ratiosOf(valuesOf(ours, measure), values))
      const isLoss = better === 'higher' ? ratio < 1 : ratio > 1
      return `${text} (${ratio.toFixed(2)}${isLoss ? ', **dledger loses**' : ''})`
    }),
  ])
  const failed = systems.map(({ single, batch }) =>
    [...single, ...batch].reduce((n, round) => n + round.failed, 0),
  )
  const head = ['1 KiB messages', ...systems.map(({ name, setup }) => `${name}: ${setup}`)]
  const lines = [head, head.map(() => '---'), ...rows, ['Failed sends', ...failed.map(figure)]]
  const caption = `Medians of ${ours.single.length} rounds of ${seconds} s on ${machine}. In parentheses: the median ratio of dledger to that peer.`
  return `${lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n')}\n\n${caption}`
}

/** Replaces the text between the page's two `peers` comments. */
export function withTable(page: string, results: Results): string {
  if (!TABLE.test(page)) throw new Error('the page lacks the comments <!-- peers --> and <!-- /peers -->')
  return page.replace(TABLE, () => `\n${tableOf(results)}\n\n`)
}
