/** A line chart over time with a legend of current values, and a table of its figures for screen readers. */
import 'uplot/dist/uPlot.min.css'
import './charts.css'
import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { formatTime } from '../core/format.ts'
import { language, theme } from '../core/preferences.ts'
import { strings } from '../core/strings.ts'
import { PLOT_HEIGHT, type PlotSetup, plotOptions } from './plot-options.ts'
import { type Columns, columnsOf, type Sample, summaryOf } from './series.ts'

const t = strings({
  en: {
    empty: 'No samples in this range',
    series: 'Series',
    latest: 'Latest',
    min: 'Minimum',
    mean: 'Mean',
    max: 'Maximum',
  },
  zh: {
    empty: '此时间范围内没有采样',
    series: '序列',
    latest: '最新',
    min: '最小',
    mean: '平均',
    max: '最大',
  },
})

export interface TimeChartProps<Row extends Sample> extends Pick<PlotSetup, 'scale' | 'formatTick'> {
  readonly title: string
  /** At most three, and always the same ones. */
  readonly series: readonly {
    readonly label: string
    readonly read: (row: Row) => number | undefined
    /** A newer reading, which the legend shows in place of the last sample. */
    readonly current?: number | undefined
  }[]
  /** Oldest first. */
  readonly rows: readonly Row[]
  readonly intervalMs: number
  readonly firstMs: number
  readonly lastMs: number
  readonly format: (value: number | undefined) => string
}

export function TimeChart<Row extends Sample>(props: TimeChartProps<Row>): JSX.Element {
  const { title, series, rows, intervalMs, firstMs, lastMs, format } = props
  const host = useRef<HTMLDivElement>(null)
  const [plot, setPlot] = useState<uPlot | undefined>(undefined)
  const [cursor, setCursor] = useState<number | undefined>(undefined)
  const columns = useMemo(
    () =>
      columnsOf(
        rows,
        intervalMs,
        series.map(({ read }) => read),
      ),
    [rows, intervalMs],
  )

  useEffect(() => {
    const element = host.current
    if (element === null) return undefined
    const setup = {
      seriesCount: series.length,
      scale: props.scale,
      formatTick: props.formatTick,
      onCursor: setCursor,
    }
    const created = new uPlot(plotOptions(element, setup), [[], ...series.map(() => [])], element)
    const resizing = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: PLOT_HEIGHT }),
    )
    resizing.observe(element)
    setPlot(created)
    return () => {
      resizing.disconnect()
      created.destroy()
    }
  }, [theme.value, language.value])

  useEffect(() => {
    plot?.batch(() => {
      plot.setData([columns.timesMs, ...columns.values])
      plot.setScale('x', { min: firstMs, max: lastMs })
    })
  }, [plot, columns, firstMs, lastMs])

  const isEmpty = columns.values.every((values) => values.every((value) => value === null))
  return (
    <figure class="chart card" aria-label={title}>
      <figcaption>
        <h3>{title}</h3>
        <ul class="chart-legend" aria-hidden="true">
          {series.map(({ label, current }, at) => (
            <li key={label}>
              <span class={`chart-key chart-key-${at + 1}`} />
              {label}{' '}
              <b>
                {format(
                  (cursor === undefined ? current : undefined) ??
                    columns.values[at]?.at(cursor ?? -1) ??
                    undefined,
                )}
              </b>
            </li>
          ))}
        </ul>
      </figcaption>
      <div class="chart-area">
        <div class="chart-plot" ref={host} aria-hidden="true" />
        {cursor !== undefined && (
          <span class="chart-time">{formatTime(columns.timesMs[cursor]).slice(11)}</span>
        )}
        {isEmpty && <p class="chart-empty">{t.empty}</p>}
      </div>
      {!isEmpty && (
        <Figures title={title} labels={series.map(({ label }) => label)} columns={columns} format={format} />
      )}
    </figure>
  )
}

function Figures(props: {
  readonly title: string
  readonly labels: readonly string[]
  readonly columns: Columns
  readonly format: (value: number | undefined) => string
}): JSX.Element {
  const figures = ['latest', 'min', 'mean', 'max'] as const
  return (
    <div class="sr-only">
      <table aria-label={props.title}>
        <thead>
          <tr>
            <th scope="col">{t.series}</th>
            {figures.map((figure) => (
              <th key={figure} scope="col">
                {t[figure]}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {props.labels.map((label, at) => {
            const summary = summaryOf(props.columns.values[at] ?? [])
            return (
              <tr key={label}>
                <th scope="row">{label}</th>
                {figures.map((figure) => (
                  <td key={figure}>{props.format(summary?.[figure])}</td>
                ))}
              </tr>
            )
          })}
        </tbody>
      </table>
    </div>
  )
}
