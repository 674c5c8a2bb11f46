/** The tutorials show the code that they run. */
import { expect, test } from 'vitest'
import { textOf } from '../support/tree.ts'
import { blocksOf, PROGRAMS } from './pages.ts'

test.each(Object.entries(PROGRAMS))('each excerpt of the %s tutorial is in %s', (tutorial, file) => {
  const unindented = (text: string) => text.replace(/^\s+/gm, '')
  const program = unindented(textOf(`examples/tutorial/${tutorial}/${file}`))
  const excerpts = blocksOf(tutorial).filter(({ language }) => language !== 'sh')
  expect(excerpts).not.toEqual([])
  for (const { code } of excerpts) expect(program).toContain(unindented(code))
})
