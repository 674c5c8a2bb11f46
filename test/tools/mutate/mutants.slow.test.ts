import { describe as suite, expect, test } from 'vitest'
import { describe, mutantsOf, mutatedText } from './mutants.ts'
import { instrumented, PROBES, Probes } from './probes.ts'

function changesOf(body: string): string[] {
  const text = `function f(a, b) {\n${body}\n}\n`
  return mutantsOf('src/f.ts', text).map((mutant) => describe(text, mutant))
}

suite('the mutants of a file', () => {
  test('change conditions, their operands, boundaries, arithmetic, literals and statements', () => {
    expect(changesOf('if (a < 1 || b) save(Math.min(a + b), true)')).toEqual([
      '`a < 1 || b` becomes `true`',
      '`a < 1 || b` becomes `false`',
      '`a < 1` becomes `false`',
      '`a < 1`: `<` becomes `<=`',
      '`b` becomes `false`',
      'remove `save(Math.min(a + b), true)`',
      '`Math.min` becomes `Math.max`',
      '`a + b`: `+` becomes `-`',
      '`true` becomes `false`',
    ])
  })

  test.each([
    "assert(a > 0, 'positive')",
    "if (a < b) { broken('ordered') }",
    "if (a) this.#logger?.warn({ n: a + 1 }, 'late')",
    "return a === 1 ? 'one member' : 'all members'",
    "return 'there are ' + a",
    'let c: { done: true }',
  ])('leave alone: %s', (body) => {
    expect(changesOf(body)).toEqual([])
  })

  test('leave alone what runs once while the module is loaded', () => {
    expect(mutantsOf('src/f.ts', 'export const MS = 60 * 1000\n')).toEqual([])
  })

  test('have ids of their own, which outlast a move and an edit of another line', () => {
    const text = 'function f(a) {\n  a.b()\n  a.b()\n}\n'
    const [before, after] = [mutantsOf('src/a/f.ts', text), mutantsOf('src/b/f.ts', `// Moved.\n${text}`)]
    expect(new Set(before.map(({ id }) => id)).size).toBe(2)
    expect(after.map(({ id, line }) => [id, line])).toEqual(before.map(({ id, line }) => [id, line + 1]))
  })
})

suite('an instrumented file', () => {
  const text = `function f(a, b) {
    const seen = ['é→']
    if ((a + b) * 2 >= 4 && !(a === b)) seen.push(Math.max(a, b) - 1)
    else seen.push(false)
    ;[a, b] = [b, a]
    a > b && seen.push(a / 2)
    return seen
  }`
  const mutants = mutantsOf('src/f.ts', text)
  const inputs = [0, 1, 2, 3].flatMap((a) => [0, 1, 2].map((b) => [a, b]))
  const resultsOf = (code: string, probes: Probes, cases = inputs): unknown[] => {
    // oxlint-disable-next-line no-implied-eval
    const f = new Function(PROBES, `return ${code}`)(probes) as (...values: number[]) => unknown
    return cases.map((values) => f(...values))
  }

  test('behaves like the original, or like the text with the one mutant that is switched on', () => {
    const probes = new Probes()
    expect(resultsOf(instrumented(text, mutants), probes)).toEqual(resultsOf(text, probes))
    expect(probes.reached.size).toBe(mutants.length)
    for (const mutant of mutants) {
      probes.active = mutant.id
      expect(resultsOf(instrumented(text, mutants), probes), describe(text, mutant)).toEqual(
        resultsOf(mutatedText(text, mutant), probes),
      )
    }
  })

  test('calls a boundary effective only for a case on the boundary', () => {
    const boundary = mutants.filter(({ change }) => change.type === 'operator' && change.from === '>=')
    const probes = new Probes()
    resultsOf(instrumented(text, boundary), probes, [[3, 0]])
    expect([probes.reached.size, probes.effective.size]).toEqual([1, 0])
    resultsOf(instrumented(text, boundary), probes, [[2, 0]])
    expect(probes.effective.size).toBe(1)
  })
})
