/** The oracle of the network ring on invented histories. */
import { expect, test } from 'vitest'
import { judgeReport, judgeStrike, type Strike } from './oracle.ts'

/** Each word is a probe: the term, and a letter if the victim **l**eads, is **r**eady, is on **p**robation or has the **v**erdict. */
function judge(history: string, more: Partial<Strike> = {}): void {
  const probes = history.split(' ').map((word) => ({
    term: Number.parseInt(word, 10),
    isLeading: word.includes('l'),
    isReady: word.includes('r'),
    isOnProbation: word.includes('p'),
    hasVerdict: word.includes('v'),
  }))
  judgeStrike({ isLasting: true, isNoticed: true, probes, ...more })
}

test.each<[string, Partial<Strike>]>([
  ['1r 1 1rp 1pv 1p', {}],
  ['1lr 2 3lr 4p', {}],
  ['1lr 2pv 3r', {}],
  ['1lr 2p 3lr', { isLasting: false }],
  ['1r 1v 1r', { isNoticed: false }],
])('"%s" passes with %j', (history, more) => {
  expect(() => judge(history, more)).not.toThrow()
})

test.each([
  ['1r 2r', 'causes no election'],
  ['1lr 2p 2 3l', 'stays away from a bad link'],
  ['1r 1v 1 1r', 'is not ready again'],
])('"%s" violates "%s"', (history, property) => {
  expect(() => judge(history)).toThrow(property)
})

test('a report must name a link of the victim and no other, and must not count the victim', () => {
  const report = (margin: number, ...findings: object[]): boolean =>
    judgeReport(1, { verdict: 'degraded', margin, findings, reasons: [] } as never)
  const impaired = { code: 'link-impaired', memberId: 2, peerId: 1 }
  expect([report(0, impaired), report(1, impaired), report(0)]).toEqual([true, false, false])
  expect(() => report(0, { code: 'link-down', memberId: 2, peerIds: [1, 3] })).toThrow('no sound link')
})
