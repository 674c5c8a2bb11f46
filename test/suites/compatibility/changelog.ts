/** Finds the release whose section of CHANGELOG.md has a line. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectFolder } from '../../../harness/processes.ts'

/** `line` is a part of an item, without its line breaks. Throws unless exactly one section has it. */
export function releaseWithLine(line: string): string {
  const sections = readFileSync(join(projectFolder(), 'CHANGELOG.md'), 'utf8').split(/^## /m).slice(1)
  const [section, ...others] = sections
    .map((text) => text.replaceAll(/\s+/g, ' '))
    .filter((text) => text.includes(line))
  if (section === undefined || others.length > 0)
    throw new Error(`exactly one release in CHANGELOG.md must say: ${line}`)
  return section.slice(0, section.indexOf(' '))
}
