/** Which lines, mutants and test files a run selects. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type Mutant, mutantsOf } from './mutants.ts'
import { sampleOf } from './sample.ts'
import { scopeOf } from './scope.ts'
import { TestOrder } from './test-order.ts'

test('the scope has the changed lines of a moved file, and all of an untracked one', () => {
  const root = mkdtempSync(join(tmpdir(), 'dledger-scope-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const git = (...args: string[]): unknown =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
      cwd: root,
      stdio: 'pipe',
    })
  const lines = Array.from({ length: 20 }, (_, at) => `export const value${at + 1} = 0\n`).join('')
  mkdirSync(join(root, 'src/old'), { recursive: true })
  writeFileSync(join(root, 'src/old/moved.ts'), lines)
  writeFileSync(join(root, 'src/same.ts'), 'export {}\n')
  git('init')
  git('add', '.')
  git('commit', '-m', 'First')
  renameSync(join(root, 'src/old'), join(root, 'src/new'))
  writeFileSync(join(root, 'src/new/moved.ts'), lines.replace(/(value[349]) = 0/g, '$1 = 1'))
  git('add', '.')
  mkdirSync(join(root, 'src/generated'))
  for (const name of ['untracked', 'generated/types'])
    writeFileSync(join(root, `src/${name}.ts`), 'export {}\n')

  const moved = { 'src/new/moved.ts': new Set([3, 4, 9]) }
  expect(Object.fromEntries(scopeOf(root, [], 'HEAD'))).toEqual({ ...moved, 'src/untracked.ts': null })
  expect(Object.fromEntries(scopeOf(root, ['src/new'], 'HEAD'))).toEqual(moved)
  expect(Object.fromEntries(scopeOf(root, ['src/same.ts'], undefined))).toEqual({ 'src/same.ts': null })
  expect(() => scopeOf(root, ['src/new', 'src/old'], undefined)).toThrow('src/old holds no TypeScript source')
})

test('a seed fixes the sample, a larger count extends it, and mutants that do not compile are replaced', () => {
  const all = mutantsOf('src/f.ts', `function f() {\n${'g()\n'.repeat(100)}}\n`)
  const compiling = (drawn: readonly Mutant[]): Mutant[] => drawn.filter(({ line }) => line % 4 === 0)
  const sample = sampleOf(all, '1', 10, compiling)
  expect(compiling(sample)).toHaveLength(10)
  expect(sampleOf(all, '1', 15, compiling)).toEqual(expect.arrayContaining(sample))
  expect(sampleOf(all, '2', 10, compiling)).not.toEqual(sample)
  expect(sampleOf(all, '1', 1000, compiling)).toHaveLength(25)
})

test('the tests of a source file are those that import its code, the nearest first', () => {
  const texts: Record<string, string> = {
    'test/far/direct.test.ts': "import { x } from '../../src/a/x.ts'",
    'test/b/a.test.ts': "import { y } from '../../src/a/y.ts'",
    'test/far/a/b.test.ts': "import { y } from '../../../src/a/y.ts'",
    'test/a/indirect.test.ts': "import {\n  y,\n} from '../../src/a/y.ts'",
    'test/a/types.test.ts': "import type { X } from '../../src/a/x.ts'",
    'test/a/with-x.test.ts': "await import('../../src/a/x.ts')",
    'test/a/x.test.ts': "import { y } from '../../src/a/y.ts'",
    'src/a/y.ts': "export { x } from './x.ts'",
  }
  const tests = Object.keys(texts).filter((file) => file.startsWith('test/'))
  expect(new TestOrder(tests, (file) => texts[file] ?? '').testsOf('src/a/x.ts')).toEqual([
    'test/a/x.test.ts',
    'test/a/with-x.test.ts',
    'test/far/direct.test.ts',
    'test/a/indirect.test.ts',
    'test/far/a/b.test.ts',
    'test/b/a.test.ts',
  ])
})
