/** What `status` reports when credentials or TLS are the problem. */
import { expect, test } from 'vitest'
import { fallbackNotes, peerPortBypassNotes } from '../../../../src/health/status/member/peer-notes.ts'
import { gather } from '../../../../src/health/status/status-gather.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import type { GroupVerdict } from '../../../../src/health/status/status-facts.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { statusJson, statusText } from '../../../../src/cli/status/status-render.ts'
import type { MemberStatus } from '../../../../src/rpc/generated/admin-types.ts'
import { GrpcCode } from '../../../../src/rpc/service.ts'
import { state, up } from '../../../cli/made-up.ts'

const NO_CREDENTIALS = new BrokerError('FORBIDDEN', 'the call has no credentials')
const UNAVAILABLE = { cause: { code: GrpcCode.UNAVAILABLE } }
const plain = (_: string, text: string): string => text

async function judge(...answers: (MemberStatus | BrokerError)[]): Promise<GroupVerdict> {
  const addresses = answers.map((_, at) => `127.0.0.1:${8081 + at}`)
  const groups = await gather(addresses, {
    describeMember(address) {
      const answer = answers[addresses.indexOf(address)] ?? NO_CREDENTIALS
      return answer instanceof BrokerError ? Promise.reject(answer) : Promise.resolve(answer)
    },
    describeCluster: () => Promise.resolve([]),
  })
  return judgeGroup(groups[0] ?? { group: '', members: [] })
}

test.each([
  [NO_CREDENTIALS, 'credentials', 'DLEDGER_ACCESS_KEY'],
  [
    new BrokerError('FORBIDDEN', 'this port requires TLS (tls.mode: required)', {
      ...UNAVAILABLE,
      detail: 'tls-required',
    }),
    'tls',
    '--ca FILE',
  ],
  [
    new BrokerError('CLOSED', 'Last error: unable to verify the first certificate', UNAVAILABLE),
    'tls',
    '--ca FILE',
  ],
])('members that answer "%s" are not called down', async (error, denied, remedy) => {
  const group = await judge(error, error, error)
  expect(statusText([group], plain)).toMatch(/^The cluster is NOT ACCESSIBLE: .* no access to 3 of 3 members/)
  expect(group.advice).toEqual([expect.stringContaining(remedy)])
  expect(statusJson([group])).toMatchObject({
    verdict: 'unreachable',
    groups: [{ members: [{ denied }, { denied }, { denied }] }],
  })
})

test('a member that denies access stays listed and counts toward the margin', async () => {
  const group = await judge(state(1), state(2), NO_CREDENTIALS)
  expect(group).toMatchObject({ verdict: 'degraded', margin: 1 })
  expect(group.reasons).toEqual([expect.stringMatching(/^member 3 .* is running, but refuses/)])
  expect(statusText([group], plain)).toMatch(/^3 +127.0.0.1:8083 +no access +the call has no credentials/m)
})

test('no recovery is advised while members deny access', async () => {
  const group = await judge(state(1, { role: 'follower', leaderId: 0 }), NO_CREDENTIALS, NO_CREDENTIALS)
  expect(group.advice.join('\n')).not.toMatch(/member recover|start /)
})

test('a failed handshake between members is reported with its cause, not as a partition', () => {
  const peers = [
    { id: 1, connected: true, refusal: '' },
    { id: 2, connected: false, refusal: '', tlsError: 'certificate has expired' },
  ]
  const group = judgeGroup({ group: 'broker-0', members: [up(1), up(2), up(3, { peers })] })
  expect(group.reasons).toEqual(['member 3 cannot connect to member 2: certificate has expired'])
  expect(group.advice).toEqual([expect.stringContaining('peer-tls-fails')])
})

test('the modes of each member are shown', () => {
  const members = [up(1, { peerTlsMode: 'prefer', authMode: 'log' }), up(2), up(3)]
  expect(
    statusText([judgeGroup({ group: 'g', members })], plain)
      .split('\n')
      .slice(-2),
  ).toEqual([
    'Security of member 1: peerTls.mode prefer, tls.mode optional, auth.mode log.',
    'Security of members 2, 3: peerTls.mode off, tls.mode optional, auth.mode off.',
  ])
})

test('a peer port through which access control can be bypassed is noted', () => {
  expect(peerPortBypassNotes('prefer', 'enforce')).toEqual([expect.stringContaining('bypass access control')])
  expect(peerPortBypassNotes('prefer', 'off')).toEqual([])
  expect(peerPortBypassNotes('required', 'enforce')).toEqual([])
})

test('a connection that fell back to plaintext is noted with the cause', () => {
  const peers = [
    { id: 2, connected: true, refusal: '', usesTls: true },
    { id: 3, connected: true, refusal: '', usesTls: false, tlsError: 'certificate has expired' },
  ]
  expect(fallbackNotes('prefer', peers)).toEqual([
    'the connection to member 3 is plaintext: certificate has expired',
  ])
  expect(fallbackNotes('accept', peers)).toEqual([])
})
