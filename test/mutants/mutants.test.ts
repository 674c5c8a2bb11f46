/** The list of mutants by itself; `npm run mutants` runs the tests against each of them. */
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { describe, expect, test } from 'vitest'
import { mutated } from '../../jepsen-like/builds/sources.ts'
import { filesBelow, textOf } from '../support/tree.ts'
import { MUTANTS } from './all-mutants.ts'
import { readKillers } from './killers.ts'
import { testPatterns } from './tests-of.ts'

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
    const files = filesBelow(['test']).filter((file) => /(\.test|\/seeds)\.ts$/.test(file))
    const known = new Set([...files, ...files.map((file) => `${dirname(file)}/*.test.ts`)])
    for (const mutant of MUTANTS) {
      const patterns = testPatterns(mutant, killers, false).filter((pattern) => known.has(pattern))
      expect(patterns, mutant.bug).not.toEqual([])
      const killer = killers[mutant.bug]
      if (killer !== undefined) expect(patterns, mutant.bug).toContain(killer)
    }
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
    expect(killers.filter(([bug, file]) => !bugs.has(bug) || !existsSync(file))).toEqual([])
    expect(killers.length).toBeGreaterThan(MUTANTS.length / 2)
  })
})
