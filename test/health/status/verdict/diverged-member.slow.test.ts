import { expect, test } from 'vitest'
import { sentenceFields } from '../../../../src/health/status/member/member-problems.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import { down, up } from '../../../cli/made-up.ts'

test.each([
  ['with', [up(1), up(2)], 'Stop it, and send the lost messages again'],
  ['without', [down(1), down(2)], 'Restore the quorum without it'],
])('the advice for a diverged member of a group %s a quorum keeps its data', (_, others, step) => {
  const problems = [{ code: 'history-diverged', text: 'DATA LOSS' }] as const
  const fields = sentenceFields({ problems, warnings: [], securityNotes: [] })
  const members = [...others, up(3, { role: 'refused', leaderId: 0, ...fields })]
  expect(judgeGroup({ group: 'broker-0', members }).advice).toContainEqual(
    expect.stringMatching(`do not delete the data of member 3.*${step}`),
  )
})
