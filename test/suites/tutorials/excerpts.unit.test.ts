/** The tutorial shows the code that it runs. */
import { expect, test } from 'vitest'
import { textOf } from '../../support/tree.ts'
import { allBlocks, blocksOf, PROGRAMS } from './pages.ts'

const VARIANT_OF_LANGUAGE: Readonly<Record<string, string>> = { js: 'node', php: 'http' }

const excerpts = allBlocks().filter(({ language, file }) => language !== 'sh' && file === undefined)
const variantOf = (language: string) => VARIANT_OF_LANGUAGE[language] ?? language

test('each excerpt is in the language of a program', () => {
  expect(excerpts.filter(({ language }) => !(variantOf(language) in PROGRAMS))).toEqual([])
})

test.each(Object.entries(PROGRAMS))('each excerpt of the %s tutorial is in %s', (tutorial, file) => {
  const unindented = (text: string) => text.replace(/^\s+/gm, '')
  const program = unindented(textOf(`examples/tutorial/${tutorial}/${file}`))
  const own = excerpts.filter(({ language }) => variantOf(language) === tutorial)
  expect(own).not.toEqual([])
  for (const part of own.flatMap(({ code }) => code.split(/^(?:\/\/|#) \.\.\.\n/m)))
    expect(program).toContain(unindented(part))
})

test.each(['java', 'go', 'python', 'node'])(
  'the %s tutorial begins with a program that the reader saves and runs',
  (tutorial) => {
    const blocks = blocksOf(tutorial)
    const first = blocks.findIndex(({ language }) => language !== 'sh')
    expect(blocks[first].file).toContain(`examples/tutorial/${tutorial}/`)
    expect(blocks[first + 1]).toMatchObject({ code: expect.stringMatching(/hello/i), output: 'sent book\n' })
  },
)

test('the quick start and the tutorial can follow each other on one cluster', () => {
  const created = allBlocks().flatMap(({ code }) => code.match(/(?<=topic create )\S+/g) ?? [])
  expect(created).not.toEqual([])
  expect(created).toEqual([...new Set(created)])
  for (const topic of created) expect(textOf('README.md')).not.toContain(`/topics/${topic}/`)
})
