/** The judge of the classic orderly workload, on the lines that its Java clients print. */
import { expect, test } from 'vitest'
import { History } from '../../../../jepsen-like/history.ts'
import type { Judgement } from '../../../../jepsen-like/verdict.ts'
import { Recorder } from '../../../../jepsen-like/workloads/classic/recorder.ts'

const NUMBERS = Array.from({ length: 60 }, (_, n) => n)
const SENDS = NUMBERS.flatMap((n) => [`send 0 lane0:${n}`, `sent 0 lane0:${n} 0@${n}`])

function consumed(consumer: number, numbers: readonly number[]): string[] {
  return numbers.flatMap((n) => [`begin ${consumer} lane0:${n} 0@${n}`, `end ${consumer} lane0:${n}`])
}

function judged(...lines: (readonly string[])[]): Judgement {
  let now = 0
  const history = new History(() => now++)
  const recorder = new Recorder(history)
  for (const line of [...SENDS, ...lines.flat()]) recorder.add(line)
  return recorder.judge('classic-orderly', history.events, true, false)
}

test('a new owner of a queue may repeat messages', () => {
  expect(judged(consumed(1, NUMBERS.slice(0, 30)), consumed(2, NUMBERS.slice(20)))).toMatchObject({
    verdict: true,
    details: ['60 messages acknowledged, 10 deliveries repeated'],
  })
})

test.each([
  ['acknowledged messages lost', consumed(1, NUMBERS.slice(0, -1))],
  ['out of order', consumed(1, [1, 0, ...NUMBERS.slice(2)])],
  ['another consumer', ['begin 2 lane0:0 0@0', ...consumed(1, NUMBERS)]],
  ['two messages', [...consumed(1, NUMBERS), 'begin 1 lane0:5 0@6']],
])('a violation is reported: %s', (words, lines) => {
  expect(judged(lines)).toMatchObject({ verdict: false, details: [expect.stringContaining(words)] })
})
