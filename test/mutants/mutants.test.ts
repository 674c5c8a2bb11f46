/** The list of mutants by itself; `npm run mutants` runs the tests against each of them. */
import { existsSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { mutated } from '../../jepsen-like/builds/sources.ts'
import { textOf } from '../support/tree.ts'
import { MUTANTS } from './all-mutants.ts'
import { readKillers } from './killers.ts'
import { selectMutants } from './run.ts'
import { formatSelection, parseSelection, selectionsOf } from './tests-of.ts'

describe('the mutants', () => {
  test.each(MUTANTS.map((mutant) => [`${mutant.file} ${mutant.bug}`, mutant] as const))(
    '%s: its text stands in the file once',
    (_, mutant) => {
      const text = textOf(`src/${mutant.file}`)
      expect(mutated(text, mutant)).not.toBe(text)
    },
  )

  test('each meet at least one test file, and the one that killed them', () => {
    const killers = readKillers('.')
    for (const mutant of MUTANTS) {
      const [first] = selectionsOf('.', mutant, killers, false).map(formatSelection)
      expect(first, mutant.bug).toEqual(killers[mutant.bug] ?? expect.any(String))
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

  test('have names of their own', () => {
    expect(new Set(MUTANTS.map(({ bug }) => bug)).size).toBe(MUTANTS.length)
  })

  test('are at least forty of the log, half of them of its service and the disk, and a dozen of the broker', () => {
    const inFolders = (...folders: string[]): number =>
      MUTANTS.filter(({ file }) => folders.some((folder) => file.startsWith(`${folder}/`))).length
    const ofFiles = inFolders('dledger', 'store')
    const ofLog = ofFiles + inFolders('raft', 'ledger')
    expect(ofLog).toBeGreaterThanOrEqual(40)
    expect(ofFiles / ofLog).toBeGreaterThanOrEqual(0.5)
    expect(inFolders('broker')).toBeGreaterThanOrEqual(12)
  })

  test('stand for at least twenty pitfalls', () => {
    const pitfalls = MUTANTS.flatMap(({ pitfall }) => pitfall ?? [])
    expect(new Set(pitfalls).size).toBeGreaterThanOrEqual(20)
    expect(pitfalls.every((number) => number >= 1 && number <= 60)).toBe(true)
  })

  test('are known to those tests alone that exist', () => {
    const bugs = new Set(MUTANTS.map(({ bug }) => bug))
    const killers = Object.entries(readKillers('.'))
    expect(
      killers.filter(([bug, killer]) => !bugs.has(bug) || !existsSync(parseSelection(killer).file)),
    ).toEqual([])
    expect(killers.length).toBeGreaterThan(MUTANTS.length / 2)
  })
})
