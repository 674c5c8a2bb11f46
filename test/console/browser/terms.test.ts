/** The page's translations use one term for one thing. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const SOURCE = join(import.meta.dirname, '../../../src/console/browser')

test('the Chinese term for a member is 成员, never 节点', () => {
  const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /\.tsx?$/.test(name),
  )
  const using = (term: string): string[] =>
    files.filter((name) => readFileSync(join(SOURCE, name), 'utf8').includes(term))
  expect(using('成员')).not.toEqual([])
  expect(using('节点')).toEqual([])
})

test('a message in flight has one term in each language', () => {
  const terms = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('strings.ts'))
    .flatMap((name) => [...readFileSync(join(SOURCE, name), 'utf8').matchAll(/ inFlight: '(.*)'/g)])
    .map(([, term]) => term)
  expect(new Set(terms)).toEqual(new Set(['In flight', '处理中']))
})
