import { expect, test } from 'vitest'
import { setAsideLines } from '../../../src/cli/status/set-aside-text.ts'
import { down, up } from '../made-up.ts'

const setAside = [{ path: '/d/before-x', bytes: 1, createdAtMs: 0 }]

test.each([
  [{ clientTlsMode: 'optional', authMode: 'off' }, ''],
  [
    { clientTlsMode: 'required', authMode: 'enforce' },
    ' --ca /etc/dledger/secrets/ca.crt --profile /etc/dledger/secrets/first-user.yaml',
  ],
])('the commands for set-aside data reach a member with %j', (modes, flags) => {
  const member = up(1, { setAside, ...modes })
  const connection = `-e ${member.endpoint}${flags}`
  expect(setAsideLines([member, up(2), down(3)]).slice(1)).toEqual([
    `  save its messages: dledger-cli data export /d/before-x --output lost-broker-0.jsonl ${connection}`,
    `  send them again:   dledger-cli produce --resend lost-broker-0.jsonl ${connection}`,
    '  free its space:    dledger-cli data delete /d/before-x',
  ])
})
