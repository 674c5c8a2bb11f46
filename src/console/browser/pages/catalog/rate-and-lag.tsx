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

/** A poll that fails, or that lacks a broker group, is a gap. */
export function RateAndLag<Data extends { readonly gaps: Gaps }>(props: {
  /** Unique among topics and groups. */
  readonly subject: string
  readonly query: Query<Data>
  readonly figuresOf: (data: Data) => Figures
  readonly rateTitle: string
  readonly lagLabel: string
}): JSX.Element {
  const { data, error } = props.query
  const [rows, setRows] = useState<readonly Point[]>([])
  useEffect(() => {
    // A new request clears the error and keeps the old data, which is not a new sample.
    if (props.query.isLoading) return
    const isWhole = data !== undefined && error === undefined && data.gaps.missing.length === 0
    const subject = JSON.stringify([session.peek()?.user, props.subject])
    setRows(samples.add(subject, Date.now(), isWhole ? props.figuresOf(data) : {}))
  }, [data, error])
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
