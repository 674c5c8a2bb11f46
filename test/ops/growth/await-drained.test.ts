import { expect, test } from 'vitest'
import { awaitDrained } from '../../../src/ops/growth/await-drained.ts'

const DRAINING = { drained: false, changes: [], backlog: {} }

function poll(answers: object[], pauses: number[] = []): Promise<unknown> {
  return awaitDrained('g', {
    async call(name, request) {
      expect([name, request]).toEqual(['Drain', { group: 'g', dryRun: true }])
      return answers.shift()
    },
    clock: { sleep: async (ms) => void pauses.push(ms) },
    operator: { startProgress: () => ({ update() {}, [Symbol.dispose]() {} }) },
  })
}

test('the polls are dry runs, and become rarer up to a limit', async () => {
  const pauses: number[] = []
  const answers = [...Array.from({ length: 6 }, () => DRAINING), { drained: true }]
  expect(await poll(answers, pauses)).toEqual({ drained: true })
  expect(pauses).toEqual([250, 500, 1_000, 2_000, 4_000, 5_000, 5_000])
})

test("another operator's cancellation ends the wait", async () => {
  await expect(poll([DRAINING, { ...DRAINING, changes: ['drain g'] }])).rejects.toThrow('was cancelled')
})
