/** The results of `compare` as an SVG bar chart. It has its own background, so it is readable on any page. */
import { median } from '../report.ts'
import { BATCH, figure, type Measure, type Results, valuesOf } from './results.ts'

const WIDTH = 760
const MARGIN = 20
const BAR_X = 310
const BAR_WIDTH_MAX = 370
const ROW_HEIGHT = 24
const BAR_HEIGHT = 16
const PANELS: readonly (readonly [title: string, unit: string, Measure])[] = [
  ['Single sends', 'messages/s, higher is better', ['single', 'perSecond']],
  [`Batches of ${BATCH}`, 'messages/s, higher is better', ['batch', 'perSecond']],
  ['Memory of a node under single sends', 'MB, lower is better', ['single', 'megabytes']],
]
const STYLE = `<style>
text { font: 13px system-ui, sans-serif; fill: #1f2328 } .title { font-weight: 600 } .dim { fill: #59636e; font-weight: 400 }
.page { fill: #fff } .ours { fill: #0969da } .peer { fill: #afb8c1 } line { stroke: #1f2328 }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 } .dim { fill: #9198a1 } .page { fill: #0d1117 } .ours { fill: #388bfd } .peer { fill: #59636e } line { stroke: #e6edf3 }
}
</style>`

/** Each bar starts at zero and ends at the median. Its line spans the range of the rounds. */
export function chartOf({ systems, machine }: Results): string {
  const panelHeight = (systems.length + 1.5) * ROW_HEIGHT
  const panels = PANELS.flatMap(([title, unit, measure], panel) => {
    const top = MARGIN + 10 + panel * panelHeight
    const largest = Math.max(1, ...systems.flatMap((system) => valuesOf(system, measure)))
    const xOf = (value: number): number => BAR_X + Math.round((BAR_WIDTH_MAX * value) / largest)
    const bars = systems.flatMap((system, row) => {
      const values = valuesOf(system, measure)
      const y = top + (row + 1) * ROW_HEIGHT
      const [low, high] = [xOf(Math.min(...values)), xOf(Math.max(...values))]
      return [
        `<text x="${MARGIN}" y="${y}">${system.name} <tspan class="dim">(${system.setup})</tspan></text>`,
        `<rect class="${row === 0 ? 'ours' : 'peer'}" x="${BAR_X}" y="${y - 12}" width="${xOf(median(values)) - BAR_X}" height="${BAR_HEIGHT}"/>`,
        `<line x1="${low}" x2="${high}" y1="${y - 4}" y2="${y - 4}"/>`,
        `<text x="${high + 6}" y="${y}">${figure(median(values))}</text>`,
      ]
    })
    return [
      `<text class="title" x="${MARGIN}" y="${top}">${title} <tspan class="dim">(${unit})</tspan></text>`,
      ...bars,
    ]
  })
  const height = 2 * MARGIN + 10 + PANELS.length * panelHeight
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    '<title>Send rates and memory of dledger and its peers</title>',
    STYLE,
    `<rect class="page" width="${WIDTH}" height="${height}" rx="6"/>`,
    ...panels,
    `<text class="dim" x="${MARGIN}" y="${height - MARGIN}">1 KiB messages on ${machine}. Bars are medians; lines span the rounds.</text>`,
    '</svg>\n',
  ].join('\n')
}
