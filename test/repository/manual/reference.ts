/** Fills in the marked figures, levels and limits of the manual. CONTRIBUTING.md describes the markers. */
import { filesBelow, textOf } from '../../support/tree.ts'
import { factOf } from './facts.ts'
import { withPerformanceTable } from './performance-table.ts'

export const MARKER = /<!--=(\S+?)-->([^<\n]*)<!--\/-->/g

const UNITS: readonly (readonly [spelling: RegExp, factor: number])[] = [
  [/^( ms| 毫秒| bytes| 字节)?$/, 1],
  [/^%$/, 0.01],
  [/^ KiB$/, 2 ** 10],
  [/^ MiB$/, 2 ** 20],
  [/^ GiB$/, 2 ** 30],
  [/^ TiB$/, 2 ** 40],
  [/^ (s|seconds?|秒)$/, 1000],
  [/^ (minutes?|分钟)$/, 60_000],
  [/^ (hours?|小时)$/, 3_600_000],
  [/^ (days?|天)$/, 86_400_000],
]

export const PAGES: Readonly<Record<string, (page: string) => string>> = Object.fromEntries(
  filesBelow(['README.md', 'README.zh-CN.md', 'docs'])
    .filter((path) => path.endsWith('.md') && textOf(path).includes('<!--='))
    .map((path) => [path, withCurrentFacts]),
)

/** Throws if a marker is malformed, misplaced or unknown. */
export function withCurrentFacts(page: string): string {
  const unpaired = /.*<!--[=/].*/.exec(page.replace(MARKER, ''))
  if (unpaired !== null) throw new Error(`a marker must open and close on one line: ${unpaired[0]}`)
  const first = /^ *(?:[-*>] |\d+\. )?<!--=.*/m.exec(page)
  if (first !== null)
    throw new Error(`Markdown renders a line that starts with a marker as HTML: ${first[0]}`)
  const code = page.match(/```[^]*?```|`[^`]+`/g)?.find((text) => text.includes('<!--='))
  if (code !== undefined) throw new Error(`Markdown shows a marker inside code: ${code}`)
  return withPerformanceTable(page).replace(
    MARKER,
    (_, name: string, old: string) => `<!--=${name}-->${render(name, old)}<!--/-->`,
  )
}

/** The current value in the unit, and thus the language, of the old text. */
function render(name: string, old: string): string {
  const value = factOf(name)
  if (typeof value === 'string') return value
  const unit = old.replace(/^[\d,.]*/, '')
  const factor = UNITS.find(([spelling]) => spelling.test(unit))?.[1]
  if (factor === undefined) throw new Error(`${name} has the unknown unit "${unit}"`)
  const amount = Number((value / factor).toFixed(2))
  if (Math.abs(amount * factor - value) > 1e-6) throw new Error(`${name} is ${value}: use a smaller unit`)
  return amount.toLocaleString('en-US') + unit
}
