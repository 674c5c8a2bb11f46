/** The tutorials show the code that they run. */
import { expect, test } from 'vitest'
import { textOf } from '../../support/tree.ts'
import { blocksOf, PROGRAMS } from './pages.ts'

test.each(Object.entries(PROGRAMS))('each excerpt of the %s tutorial is in %s', (tutorial, file) => {
  const unindented = (text: string) => text.replace(/^\s+/gm, '')
  const program = unindented(textOf(`examples/tutorial/${tutorial}/${file}`))
  const excerpts = blocksOf(tutorial).filter(({ language, file }) => language !== 'sh' && file === undefined)
  expect(excerpts).not.toEqual([])
  for (const part of excerpts.flatMap(({ code }) => code.split(/^(?:\/\/|#) \.\.\.\n/m)))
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
