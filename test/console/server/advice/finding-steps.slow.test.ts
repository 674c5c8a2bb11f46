/** The steps that a finding's remedy selects. */
import { expect, test } from 'vitest'
import { type AdviceStep, adviceSteps } from '../../../../src/console/server/advice/advice-steps.ts'
import type { BrokerGroupStatus } from '../../../../src/rpc/generated/monitor-types.ts'

const MEMBER = { memberId: '3', endpoint: 'h:8083', hasQuorum: 'true' }

function stepsOf(code: string, fields: Readonly<Record<string, string>>): AdviceStep[] {
  const findings = [{ code, fields: { ...MEMBER, ...fields } }]
  return adviceSteps([{ group: 'a', leaderId: 1, members: [], findings } as unknown as BrokerGroupStatus])
}

test.each([
  ['restore-data-directory', 'start it with its own, most recent data directory'],
  ['resend-lost-messages', 'Do not delete the data of member 3'],
])('a problem with the remedy %s begins with "%s"', (remedy, text) => {
  expect(stepsOf('member-problem', { remedy, detail: '' })[0]).toMatchObject({
    text: expect.stringContaining(text),
  })
})
