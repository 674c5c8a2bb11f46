/** The list of mutants by itself; `npm run mutants` runs the tests against each of them. */
import { existsSync } from 'node:fs'
import { describe, expect, test, vi } from 'vitest'
import { editsAnyOf, mutated } from '../../../jepsen-like/builds/sources.ts'
import { textOf } from '../../support/tree.ts'
import { MUTANTS } from './all-mutants.ts'
import { readKillers } from './killers.ts'
import { editsOf } from './mutant.ts'
import { main, selectMutants } from './run.ts'
import { parseSelection } from './tests-of.ts'

describe('the mutants', () => {
  test.each(MUTANTS.map((mutant) => [`${mutant.file} ${mutant.bug}`, mutant] as const))(
    '%s: its text stands in the file once',
    (_, mutant) => {
      for (const edit of editsOf(mutant)) {
        const text = textOf(`src/${edit.file}`)
        expect(mutated(text, edit)).not.toBe(text)
      }
    },
  )

  test('are each killed by a seed of their ring, a scripted simulation or a reference model', () => {
    const killers = readKillers('.')
    for (const { bug, simulated } of MUTANTS) {
      const expected =
        simulated === null
          ? /^test\/(sim\/|\S*model(\.slow)?\.test\.ts)/
          : `test/tools/mutants/seeds.ts > ${simulated} > `
      expect(killers[bug] ?? '', bug).toMatch(expected)
    }
  })

  test('are each in exactly one shard', () => {
    const shards = [1, 2, 3, 4, 5, 6, 7].map((part) => selectMutants([''], false, `${part}/7`))
    expect(shards.flat()).toEqual(MUTANTS)
  })

  test('cannot be selected by a text or a shard that matches none', () => {
    expect(selectMutants(['raft/', 'rfat/'], false, '1/1')).toBe('no mutant matches --only rfat/')
    for (const shard of ['0/2', '3/2', '1/0', '2'])
      expect(selectMutants([''], false, shard)).toBe(`no mutant is in --shard ${shard}`)
  })

  test('cannot be selected by a file that does not exist', async () => {
    using log = vi.spyOn(console, 'log').mockReturnValue()
    expect(await main('.', ['--files', 'src/raft/lgo.ts'])).toBe(1)
    expect(log).toHaveBeenCalledWith(expect.stringContaining('no such file: src/raft/lgo.ts'))
  })

  test('are selected by each file that they edit, and by no other', () => {
    const edits = ['raft/a.ts', 'raft/b.ts'].map((file) => ({ file, from: '', to: '' }))
    const lists = ['', 'src/raft/a.ts', 'src/c.ts,src/raft/b.ts', 'src/raft/a.tsx']
    expect(lists.map((files) => editsAnyOf(edits, files))).toEqual([true, true, true, false])
  })

  test('have names of their own', () => {
    expect(new Set(MUTANTS.map(({ bug }) => bug)).size).toBe(MUTANTS.length)
  })

  test('cover the core, node, service, site, delivery, client and operator rings', () => {
    const rings = new Set(MUTANTS.flatMap(({ simulated }) => simulated ?? []))
    expect([...rings]).toEqual([
      'log',
      'node',
      'broker',
      'directed',
      'service',
      'sites',
      'keeping',
      'year',
      'client',
      'operator',
    ])
  })

  test('are known to those tests alone that exist', () => {
    const bugs = new Set(MUTANTS.map(({ bug }) => bug))
    const killers = Object.entries(readKillers('.'))
    expect(
      killers.filter(([bug, killer]) => !bugs.has(bug) || !existsSync(parseSelection(killer).file)),
    ).toEqual([])
  })
})
