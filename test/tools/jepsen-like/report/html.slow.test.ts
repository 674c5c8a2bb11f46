import { expect, test } from 'vitest'
import { checkAvailability } from '../../../../jepsen-like/checkers/availability.ts'
import { changesIn, checkKnown } from '../../../../jepsen-like/checkers/known.ts'
import { checkLeftOut } from '../../../../jepsen-like/nemesis/left-out.ts'
import { htmlReport } from '../../../../jepsen-like/report/html.ts'
import { type RunReport, textReport } from '../../../../jepsen-like/report/text.ts'
import { HistoryBuilder } from '../checkers/history-builder.ts'

/** A run of ten seconds with a send each second, and a leader that was away from 2 to 4 s. */
function reportOf(sends: readonly number[]): RunReport {
  const builder = new HistoryBuilder()
  for (const second of sends) builder.at(second * 1_000).ok({ f: 'send', key: `m${second}` })
  builder.fault('kill-leader', 2_000, 4_000)
  const history = builder.at(10_000).ok({ f: 'receive' }).events
  const machine = { wasStalled: false, isShared: false }
  const rules = { pauseMsMax: new Map([['kill-leader', 1_500]]), backMsMax: 10_000, stalls: [], machine }
  const availability = checkAvailability(history, rules)
  return {
    verdict: availability.verdict,
    judgements: [checkLeftOut(['left out, because of that: power-cut-all'], false), availability],
    availability,
    history,
    operations: sends.length,
    known: checkKnown([changesIn(history)], 0.01),
    again: 'npm run jepsen -- --seed 7',
    folder: '',
  }
}

const PAUSED = reportOf([0, 1, 5, 6, 7, 8, 9])

test('the page of a run draws each fault when it was, and how many writes each second had', () => {
  const text = htmlReport(PAUSED, '')
  // 900 of 1,100 points are ten seconds.
  expect(text).toContain('<text x="0" y="13">kill-leader</text><rect x="370.0" y="2" width="180.0"')
  const [writes = ''] = text.match(/(?<=acknowledged a second[^]*?points=")[^"]*/) ?? []
  const heights = writes.split(' ').map((point) => Number(point.split(',')[1]))
  expect(heights.map((y) => y < 100)).toEqual([true, true, false, false, false, true, true, true, true, true])
})

test('the page has the whole summary in words, and needs nothing that is not in it', () => {
  const words = textReport(PAUSED)
  expect(words).toContain('kill-leader at 2 s (): no write was acknowledged for 3000 ms')
  expect(words).toContain('left out, because of that: power-cut-all')
  const text = htmlReport(PAUSED, words)
  expect(text).toContain('<title>run: false</title>')
  expect(text).toContain(`<pre>${words}</pre>`)
  expect(text).not.toMatch(/<script|<link|<img|src=|https?:/)
})
