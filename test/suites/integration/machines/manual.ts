/** Reads the commands of a manual page, so that a test runs what the page says. */
import { textOf } from '../../../support/tree.ts'

/** The fenced blocks of `language` between `heading` and the next heading. Throws if there is none. */
export function blocksUnder(page: string, heading: string, language: string = 'sh'): string[] {
  const sections = textOf(page).split(/^##+ /m)
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? ''
  const blocks = [...section.matchAll(/^```(\w*)\n([\s\S]*?)^```/gm)].filter(([, tag]) => tag === language)
  if (blocks.length === 0) throw new Error(`${page} has no ${language} block under "${heading}"`)
  return blocks.map(([, , text = '']) => text)
}
