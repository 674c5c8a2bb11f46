/** The charts of one topic or one consumer group, which sample the polls of its page. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Gaps } from '../../../server/views/catalog/paging.ts'
import { TimeChart } from '../../charts/time-chart.tsx'
import { formatCompact, formatNumber, formatRate, POLL_MS, type Query, session } from '../../kit/index.ts'
import { HISTORY_MS, windowOf } from '../overview/history.ts'
import { type Figures, type Point, Samples, SLOT_MS } from './samples.ts'
import { shared } from './strings.ts'
import './catalog.css'

const samples = new Samples()

export function RateAndLag(props: {
  readonly points: readonly Point[]
  readonly rateTitle: string
  readonly lagLabel: string
}): JSX.Element {
  const rows = props.points
  const chart = {
    rows,
    intervalMs: POLL_MS + SLOT_MS,
    ...windowOf(rows, HISTORY_MS),
    formatTick: formatCompact,
  }
  return (
    <div class="catalog-charts">
      <TimeChart
        {...chart}
        title={props.rateTitle}
        series={[{ label: shared.minuteAverage, read: (point) => point.perSecond }]}
        scale="rate"
        format={formatRate}
      />
      <TimeChart
        {...chart}
        title={shared.lag}
        series={[{ label: props.lagLabel, read: (point) => point.lag }]}
        scale="count"
        format={formatNumber}
      />
      <p class="muted">{shared.sampled}</p>
    </div>
  )
}

/**
 * Records a point for each poll. A poll that fails, or that lacks a broker group, is a gap. `subject` is unique among
 * topics and groups.
 */
export function useSamples<Data extends { readonly gaps: Gaps }>(
  subject: string,
  { data, error, isLoading }: Query<Data>,
  figuresOf: (data: Data) => Figures,
): readonly Point[] {
  const [points, setPoints] = useState<readonly Point[]>([])
  useEffect(() => {
    // A changed request clears the error and keeps the old data, which is not a new sample.
    if (isLoading) return
    const isWhole = data !== undefined && error === undefined && data.gaps.missing.length === 0
    const key = JSON.stringify([session.peek()?.user, subject])
    setPoints(samples.add(key, Date.now(), isWhole ? figuresOf(data) : {}))
  }, [data, error])
  return points
}
