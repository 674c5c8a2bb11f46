/** Configures uPlot. A canvas cannot use CSS variables, so their current values are read here. */
import type uPlot from 'uplot'
import { formatTime } from '../core/format.ts'
import { isolatedIndexes } from './series.ts'

export const PLOT_HEIGHT = 150
/** Series differ in their dashes too, not only in color. charts.css repeats the patterns in the legend. */
const DASHES = [[], [6, 3], [2, 3]]
const STEPS = Array.from({ length: 15 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat()
const STEPS_BY_SCALE = {
  rate: [0.1, 0.2, 0.5, ...STEPS],
  count: STEPS,
  bytes: Array.from({ length: 50 }, (_, power) => 2 ** power),
}

export interface PlotSetup {
  readonly seriesCount: number
  /** Selects round ticks. */
  readonly scale: keyof typeof STEPS_BY_SCALE
  readonly formatTick: (value: number) => string
  /** Receives the index of the sample under the pointer. */
  readonly onCursor: (index: number | undefined) => void
}

export function plotOptions(host: HTMLElement, setup: PlotSetup): uPlot.Options {
  const style = getComputedStyle(host)
  const color = (name: string): string => style.getPropertyValue(`--chart-${name}`).trim()
  const axis = { stroke: color('text'), font: `11px ${style.fontFamily}`, ticks: { show: false } }
  const series = Array.from({ length: setup.seriesCount }, (_, at): uPlot.Series => {
    const stroke = color(String(at + 1))
    return {
      stroke,
      width: 1.75,
      dash: (DASHES[at] ?? []).map((length) => length * devicePixelRatio),
      ...(at === 0 && { fill: color('fill') }),
      spanGaps: false,
      points: {
        show: false,
        size: 4,
        fill: stroke,
        filter: (plot) => isolatedIndexes(plot.data[at + 1] ?? []),
      },
    }
  })
  return {
    width: host.clientWidth,
    height: PLOT_HEIGHT,
    ms: 1,
    // Half of a time label lies to the right of its tick, which can be at the end of the axis.
    padding: [8, 30, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'time' }, bind: { dblclick: () => null } },
    scales: { y: { range: (_plot, _min, max) => [0, Math.max(1, max * 1.1)] } },
    series: [{}, ...series],
    axes: [
      {
        ...axis,
        size: 24,
        space: 80,
        grid: { show: false },
        values: (_plot, ticks, _axis, _space, stepMs) =>
          ticks.map((ms) => formatTime(ms).slice(11, stepMs < 60_000 ? 19 : 16)),
      },
      {
        ...axis,
        size: 62,
        space: 26,
        incrs: STEPS_BY_SCALE[setup.scale],
        grid: { stroke: color('grid'), width: 1 },
        values: (_plot, ticks) => ticks.map((tick) => setup.formatTick(tick)),
      },
    ],
    hooks: { setCursor: [(plot) => setup.onCursor(plot.cursor.idx ?? undefined)] },
  }
}
