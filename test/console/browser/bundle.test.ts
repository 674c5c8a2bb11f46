/** The files that the build makes of src/console/browser. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const SCRIPT = join(import.meta.dirname, '../../../scripts/bundle-console.mjs')

test('the page links its hashed assets by relative URLs, and every bundled library has its license', () => {
  const out = mkdtempSync(join(tmpdir(), 'dledger-bundle-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  execFileSync(process.execPath, [SCRIPT, out])
  const read = (path: string): string => readFileSync(join(out, 'console', 'browser', path), 'utf8')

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
