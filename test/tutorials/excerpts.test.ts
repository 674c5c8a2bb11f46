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

test('the quick start and the tutorials can follow each other on one cluster', () => {
  const created = new Map<string, string>()
  for (const { code } of Object.keys(PROGRAMS).flatMap(blocksOf)) {
    for (const [command, topic = ''] of code.matchAll(/topic create (\S+).*/g)) {
      expect.soft(command).toBe(created.get(topic) ?? command)
      created.set(topic, command)
    }
  }
  for (const topic of created.keys()) expect(textOf('README.md')).not.toContain(`/topics/${topic}/`)
})
