/** Membership changes on a made-up group and a clock that never waits. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import {
  addMember,
  promoteMember,
  replaceMember,
  transferLeadership,
  updateMember,
} from '../../../src/ops/member/member-changes.ts'
import { recordingOperator } from '../../support/recording-operator.ts'
import { skippingClock } from '../../support/simulated/skipping-clock.ts'

const NEW = { id: undefined, peer: 'd:1', client: 'd:2' }
const WAIT = { msMax: 3_000, operator: undefined }

function member(id: number, role = 'voter', more = {}) {
  return {
    id,
    role,
    peerEndpoint: `p:${id}`,
    clientEndpoint: `c:${id}`,
    refusal: '',
    connected: true,
    ...more,
  }
}

function list(more = {}) {
  return {
    group: 'g',
    clusterId: 'c',
    nextId: 4,
    leaderId: 1,
    committed: true,
    members: [member(1), member(3)],
    ...more,
  }
}

/** `List` gives the answers in their order, and then repeats the last. */
function groupOf(...answers) {
  const changes = []
  const call = async (name, request) => {
    if (name !== 'List') return void changes.push([name, request])
    const answer = answers.length > 1 ? answers.shift() : answers[0]
    if (answer instanceof Error) throw answer
    return answer
  }
  return { clock: skippingClock(), call, changes }
}

test('a new voter gets the next id, and is done only when the change is committed', async () => {
  const members = [member(1), member(4)]
  const lost = new BrokerError('NO_LEADER', '')
  const group = groupOf(list(), lost, list({ members, committed: false }), list({ members }))
  expect(await addMember(group, { ...NEW, role: 'voter', site: '' }, WAIT)).toEqual({
    id: 4,
    role: 'voter',
    isDone: true,
  })
  expect(group.changes).toEqual([
    ['Add', { id: 4, peerEndpoint: 'd:1', clientEndpoint: 'd:2', listens: false, standby: false, site: '' }],
  ])
  expect(group.clock.mono()).toBe(600)
})

test('a replacement is not done while the old member is listed', async () => {
  const group = groupOf(list(), list({ members: [member(1), member(3), member(4)] }))
  expect(await replaceMember(group, 3, NEW, WAIT)).toEqual({ id: 4, role: 'voter', isDone: false })
  expect(group.clock.mono()).toBe(WAIT.msMax)
})

test('a wait shows the transfer that the new member reports, and ends at a refusal of access', async () => {
  const operator = recordingOperator()
  const group = {
    ...groupOf(
      list({ members: [member(4, 'learner', { needsState: true })] }),
      new BrokerError('FORBIDDEN', 'denied'),
    ),
    listAt: async () => list({ ownTransfer: { doneBytes: 1, totalBytes: 4 } }),
  }
  await expect(promoteMember(group, 4, { ...WAIT, operator })).rejects.toThrow('denied')
  expect(operator.progress).toEqual(['Member 4: state transfer, 1 B of 4 B (25%)'])
})

test.each([{ id: 1 }, { group: 'other' }, { clusterId: 'other' }])(
  'a client address at which %j answers is refused unless the check is skipped',
  async (other) => {
    const group = {
      ...groupOf(list()),
      describeMember: async () => ({ id: 3, group: 'g', clusterId: 'c', ...other }),
    }
    const request = { id: 3, peer: '', client: 'd:2', site: '', skipClientCheck: false }
    await expect(updateMember(group, request)).rejects.toMatchObject({ code: 'PEER_REFUSED' })
    expect(group.changes).toEqual([])
    expect(await updateMember(group, { ...request, skipClientCheck: true })).toEqual({
      peerEndpoint: 'p:3',
      clientEndpoint: 'd:2',
    })
  },
)

test('a transfer waits for the named leader, and reports another one that stays', async () => {
  expect(await transferLeadership(groupOf(list(), list({ leaderId: 0 }), list({ leaderId: 3 })), 3)).toBe(3)
  expect(await transferLeadership(groupOf(list()), 3)).toBe(1)
})
