import { expect, test } from 'vitest'
import { page, table } from '../../../../jepsen-like/report/page.ts'

test('a page tells the verdict, and a table links to the page of each run and shows words as they are', () => {
  const rows = [
    { verdict: false, name: 'seed-7', link: 'seed-7/report.html', words: ['1 < 2', 'lost'] },
  ] as const
  const text = page('unknown', table(rows))
  expect(text).toContain('<title>run: unknown</title>')
  expect(text).toContain('<a href="seed-7/report.html">seed-7</a>')
  expect(text).toContain('1 &lt; 2<br>lost')
})
