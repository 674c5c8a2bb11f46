/** The license notices that go with a bundle. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const SEPARATOR = `\n${'-'.repeat(80)}\n\n`

/** The license and notice files of every package that has a module among `ids`. */
export function licenses(product, ids) {
  const roots = ids.flatMap(
    (id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id.replaceAll('\\', '/')) ?? [],
  )
  const notices = [...new Set(roots)].sort((a, b) => (a < b ? -1 : 1)).map(noticeOf)
  return [`${product} includes the following software.\n`, ...notices].join(SEPARATOR)
}

/**
 * The packages that a text of `licenses` names.
 * @param {string} text
 * @returns {{ name: string, version: string }[]}
 */
export function licensedPackages(text) {
  const headings = text.split(SEPARATOR).map((notice) => /^(\S+) (\d+\.\d+\.\S+)\n/.exec(notice))
  return headings.filter((heading) => heading !== null).map(([, name, version]) => ({ name, version }))
}

function noticeOf(root) {
  const textOf = (file) => readFileSync(join(root, file), 'utf8').trim()
  const { name, version } = JSON.parse(textOf('package.json'))
  const files = readdirSync(root).filter((entry) => /^(?:licen[cs]e|notice)/i.test(entry))
  if (files.length === 0) throw new Error(`the bundled package ${name} has no license file`)
  return `${name} ${version}\n\n${files.map(textOf).join('\n\n')}\n`
}
