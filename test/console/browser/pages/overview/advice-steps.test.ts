import { expect, test } from 'vitest'
import { adviceSteps } from '../../../../../src/console/browser/pages/overview/advice-steps.ts'
import { sentencesOf } from '../../../../../src/health/findings/finding.ts'

const MEMBER = { memberId: 3, endpoint: '10.0.0.3:8081', hasQuorum: true, brokerGroup: 'a.b' }
const FLAGS = '3 --broker-group a.b --peer HOST:PORT --client HOST:PORT'

test('the advice for a dead member has three steps and two commands', () => {
  const { advice } = sentencesOf({ code: 'member-absent', ...MEMBER, error: 'e', remedy: 'start-member' })
  expect(adviceSteps(advice)).toEqual([
    { text: expect.stringMatching(/^Start member 3.*automatically\.$/), commands: [] },
    { text: 'If it already runs at a new address, run:', commands: [`dledger-cli member update ${FLAGS}`] },
    {
      text: expect.stringMatching(/^If its data directory is lost.* run:$/),
      page: 'docs/operating/runbook.md#lost-data-directory',
      commands: [`dledger-cli member replace ${FLAGS}`],
    },
  ])
})

test('quoted commands are listed in their order', () => {
  const { advice } = sentencesOf({
    code: 'member-problem',
    ...MEMBER,
    detail: 'd',
    remedy: 'resend-lost-messages',
  })
  expect(adviceSteps(advice).flatMap(({ commands }) => commands)).toEqual([
    'dledger-cli data set-aside -c CONFIG',
    'dledger-cli data export COPY --output lost.jsonl',
    'dledger-cli produce --resend lost.jsonl --create',
    `dledger-cli member replace ${FLAGS}`,
  ])
})

test.each(['run: dledger-cli member add, or member replace', 'Repeat the "dledger-cli cluster" command'])(
  'prose is not offered as a command: %s',
  (text) => {
    expect(adviceSteps(text)).toEqual([{ text, commands: [] }])
  },
)
