import { expect, test } from 'vitest'
import type { Logger } from '../../src/base/ports.ts'
import { DefectLog } from '../../src/observe/defect-log.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'

function open() {
  const clock = new ManualClock()
  const lines: object[] = []
  const ignore = (): void => undefined
  const logger: Logger = {
    debug: ignore,
    info: ignore,
    warn: ignore,
    error: (facts) => void lines.push(facts),
    child: () => logger,
  }
  return { clock, lines, log: new DefectLog(clock, logger) }
}

test('every defect is counted, and ten a minute are logged with their stack', () => {
  const { clock, lines, log } = open()
  for (let n = 0; n < 25; n++) log.record(new TypeError('x'.repeat(70_000)), { path: '/p' })
  expect(lines).toHaveLength(10)
  expect(lines[0]).toMatchObject({
    path: '/p',
    stack: expect.stringMatching(/^TypeError: x[^]*defect-log\.isolated\.test\.ts/),
  })
  expect(JSON.stringify(lines[0]).length).toBeLessThan(5_000)
  clock.advance(60_000)
  log.record('text', {})
  expect(lines.at(-1)).toEqual({ total: 26, stack: 'text' })
  expect(log.metrics()).toMatchObject([{ samples: [{ value: 26 }] }])
})

test('status warns for an hour after a defect, without its text', () => {
  const { clock, log } = open()
  expect(log.warnings()).toEqual([])
  log.record(new TypeError('secret'), {})
  clock.advance(3_599_999)
  expect(log.warnings()).toEqual([expect.not.stringContaining('secret')])
  clock.advance(1)
  expect(log.warnings()).toEqual([])
})
