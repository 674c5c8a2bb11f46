/** The files that the build makes of src/console/browser. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, posix } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { MANUAL_REFERENCE, manualAddress } from '../../../src/console/browser/core/manual.ts'
import { SITES_PAGE } from '../../../src/health/findings/group-declarations.ts'
import { filesBelow, textOf } from '../../support/tree.ts'

const SCRIPT = join(import.meta.dirname, '../../../scripts/bundle-console.mjs')

const out = mkdtempSync(join(tmpdir(), 'dledger-bundle-'))
const read = (path: string): string => readFileSync(join(out, 'console', 'browser', path), 'utf8')

beforeAll(() => void execFileSync(process.execPath, [SCRIPT, out]), 60_000)
afterAll(() => rmSync(out, { recursive: true }))

test('the page links its hashed assets by relative URLs, and every bundled library has its license', () => {
  const links = [...read('index.html').matchAll(/(?:href|src)="([^"]*)"/g)].map(([, link = '']) => link)
  expect(new Set(links)).toEqual(
    new Set(readdirSync(join(out, 'console/browser/assets')).map((name) => `assets/${name}`)),
  )
  for (const link of links) expect(link).toMatch(/-[0-9a-f]{12}\.(?:js|css|svg)$/)

  // A page's rules override the kit's only if they come later.
  const css = read(links.find((link) => link.endsWith('.css')) ?? '')
  expect(css.indexOf('.card {')).toBeGreaterThan(0)
  expect(css.indexOf('.config-key {')).toBeGreaterThan(css.indexOf('.card {'))

  for (const name of ['preact', '@preact/signals', 'uplot', 'lucide-preact', 'csv-stringify']) {
    expect(read('licenses.txt')).toMatch(new RegExp(`^${name} \\d`, 'm'))
  }
})

test('the manual has no dead link, and nothing that the content security policy forbids', () => {
  const pages = readdirSync(join(out, 'console/browser'), { recursive: true, encoding: 'utf8' }).filter(
    (name) => /^manual.*\.html$/.test(name),
  )
  expect(pages).toContain('manual/operating/runbook.html')
  for (const page of pages) {
    const html = read(page)
    const targets = [...html.matchAll(/<\w+ [^>]*?(?:href|src)="(?!https?:)([^"]*)"/g)].map(
      ([, link = '']) => (link.startsWith('#') ? page + link : posix.join(posix.dirname(page), link)),
    )
    expect
      .soft(
        targets.filter((target) => !resolves(target)),
        page,
      )
      .toEqual([])
    expect.soft(html.match(/<\w[^>]* (?:style=|on\w+=|src="https?:)|<style|<script>/g), page).toBeNull()
  }
})

test('every section of the manual that a message of the program names can be opened', () => {
  const code = filesBelow(['src'])
    .filter((file) => /\.tsx?$/.test(file))
    .map((file) => textOf(file).replaceAll(/\/\*\*[^]*?\*\/|^\s*\/\/.*/gm, ''))
    .join('\n')
    .replaceAll(/\brunbook\('([^']+)'\)/g, ' docs/operating/runbook.md#$1 ')
    .replaceAll('${SITES_PAGE}', SITES_PAGE)
  const references = new Set(code.match(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g))
  expect([...references]).toEqual(
    expect.arrayContaining(['docs/operating/runbook.md#no-leader', `${SITES_PAGE}#failing-over`]),
  )
  expect(
    [...references].filter((one) => !MANUAL_REFERENCE.test(one) || !resolves(manualAddress(one))),
  ).toEqual([])
})

/** `target` is a path in the console's directory, with an optional `#anchor`. */
function resolves(target: string): boolean {
  const [path = '', anchor] = target.split('#')
  return (
    existsSync(join(out, 'console/browser', path)) &&
    (anchor === undefined || read(path).includes(` id="${anchor}"`))
  )
}
