import { describe, expect, test } from 'vitest'
import { isLinearizable, type Timed } from '../../../../jepsen-like/checkers/linear.ts'
import { checkRegisters } from '../../../../jepsen-like/checkers/registers.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { HistoryBuilder } from './history-builder.ts'

type Op = { readonly write?: number; readonly read?: number }

const REGISTER = {
  initial: 0,
  step: (state: number, { write, read }: Op): number | undefined =>
    write ?? (read === state ? state : undefined),
}

function timed(begin: number, end: number, op: Op): Timed<Op> {
  return { begin, end, op }
}

const NEVER = Number.POSITIVE_INFINITY

describe('a register', () => {
  test('that is read as it was written is linearizable', () => {
    const operations = [timed(0, 1, { write: 5 }), timed(2, 3, { read: 5 })]
    expect(isLinearizable(operations, REGISTER)).toBe(true)
  })

  test('that is read as it was before is not', () => {
    const operations = [timed(0, 1, { write: 5 }), timed(2, 3, { read: 0 })]
    expect(isLinearizable(operations, REGISTER)).toBe(false)
  })

  test('may be read either way during a write, and not back and forth', () => {
    const during = (...reads: readonly number[]): Timed<Op>[] => [
      timed(0, 100, { write: 5 }),
      ...reads.map((read, n) => timed(10 * n + 10, 10 * n + 15, { read })),
    ]
    expect(isLinearizable(during(0, 0, 5, 5), REGISTER)).toBe(true)
    expect(isLinearizable(during(0, 5, 0), REGISTER)).toBe(false)
  })

  test('may hold a write that nobody heard of, from any time on', () => {
    expect(isLinearizable([timed(0, NEVER, { write: 5 }), timed(9, 10, { read: 5 })], REGISTER)).toBe(true)
    expect(isLinearizable([timed(0, NEVER, { write: 5 }), timed(9, 10, { read: 0 })], REGISTER)).toBe(true)
    expect(isLinearizable([timed(8, NEVER, { write: 5 }), timed(1, 2, { read: 5 })], REGISTER)).toBe(false)
  })

  test('is given up when the search takes too long', () => {
    const operations = Array.from({ length: 40 }, (_, n) => timed(n, 100 + n, { write: n }))
    expect(isLinearizable([...operations, timed(200, 201, { read: 99 })], REGISTER, 1_000)).toBe('unknown')
  })
})

/** Operations that really happened at one moment each; `spoil` changes what one read saw. */
function made(seed: number, spoil: boolean): Timed<Op>[] {
  const prng = new Prng(seed)
  let state = 0
  const reads: number[] = []
  const operations = Array.from({ length: 80 }, (_, n): Timed<Op> => {
    const moment = n * 10
    const [begin, end] = [moment - prng.below(60), moment + 1 + prng.below(60)]
    if (prng.chance(0.5)) {
      state = n + 1
      return timed(begin, prng.chance(0.03) ? NEVER : end, { write: state })
    }
    reads.push(n)
    return timed(begin, end, { read: state })
  })
  const at = reads[Math.floor(reads.length / 2)] ?? 0
  const spoilt = operations[at]
  if (spoil && spoilt !== undefined) operations[at] = { ...spoilt, op: { read: 9_999 } }
  return operations
}

test('histories made at single moments are linearizable, and those with one wrong read are not', () => {
  for (let seed = 1; seed <= 10; seed++) {
    expect(isLinearizable(made(seed, false), REGISTER)).toBe(true)
    expect(isLinearizable(made(seed, true), REGISTER)).not.toBe(true)
  }
})

describe('the judge of registers', () => {
  const write = (value: number) => ({ f: 'write', key: 'r', value }) as const
  const read = { f: 'read', key: 'r' } as const

  test('finds a stale read and names its register', () => {
    const builder = new HistoryBuilder().ok(write(1)).ok(write(2)).ok(read, { value: 1 })
    expect(checkRegisters(builder.events, 0, 1)).toMatchObject({
      verdict: false,
      details: ['register r is not linearizable: 3 operations'],
    })
  })

  test('lets a write of unknown outcome happen or not, and one that failed not', () => {
    expect(
      checkRegisters(new HistoryBuilder().info(write(7)).ok(read, { value: 7 }).events, 0, 1).verdict,
    ).toBe(true)
    expect(
      checkRegisters(new HistoryBuilder().info(write(7)).ok(read, { value: 0 }).events, 0, 1).verdict,
    ).toBe(true)
    expect(
      checkRegisters(new HistoryBuilder().fail(write(7)).ok(read, { value: 7 }).events, 0, 1).verdict,
    ).toBe(false)
  })

  test('is not kept from an answer by writes of unknown outcome that nobody read', () => {
    const builder = new HistoryBuilder()
    for (let value = 10; value < 50; value++) builder.info(write(value))
    builder.ok(write(1)).ok(write(2)).ok(read, { value: 1 })
    expect(checkRegisters(builder.events, 0, 1).verdict).toBe(false)
  })

  test('judges each register by itself', () => {
    const builder = new HistoryBuilder().ok(write(1)).ok({ f: 'read', key: 'other' }, { value: 0 })
    expect(checkRegisters(builder.events, 0, 1).verdict).toBe(true)
  })

  test('says nothing after too few answers', () => {
    expect(checkRegisters(new HistoryBuilder().ok(write(1)).events, 0, 2).verdict).toBe('unknown')
  })
})
