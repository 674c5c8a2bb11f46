import { expect, test, vi } from 'vitest'
import { InvariantError } from '../../src/base/assert.ts'
import { logIndex, nodeId } from '../../src/base/brand.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { KnownMembers } from '../../src/dledger/membership/known-members.ts'
import { PeerRoster } from '../../src/routing/peer-roster.ts'
import { MEMBERS_CALL } from '../../src/routing/replication-calls.ts'
import { ManualClock, QuietLogger, settle } from '../support/simulated/manual-clock.ts'

const [OWN, PEER, CANDIDATE] = [1, 2, 3].map((id) => ({
  id: nodeId(id),
  peer: `host:${id}`,
  client: `host:80${id}`,
}))
const FOUNDERS = [OWN.id, PEER.id]

function setUp() {
  const [clock, logger] = [new ManualClock(), new QuietLogger()]
  const members = new KnownMembers(FOUNDERS, [OWN, PEER])
  const candidate = { isConnected: false, folderId: undefined as string | undefined, tlsFailure: '' }
  const [setMembers, toMember, rememberMembers] = [vi.fn(), vi.fn(), vi.fn()]
  const roster = new PeerRoster({
    file: [OWN, PEER],
    members,
    identity: { rememberMembers },
    admission: { folderOf: () => candidate.folderId },
    transport: { setMembers, connected: () => candidate.isConnected, tlsFailure: () => candidate.tlsFailure },
    calls: { toMember },
    clock,
    logger,
    onChanged: () => undefined,
  })
  const meet = (): Promise<unknown> =>
    roster.meet(CANDIDATE, new AbortController().signal).catch((error: unknown) => error)
  const elapse = async (ms: number): Promise<void> => {
    clock.advance(ms)
    await settle()
  }
  const dialled = (): number[] => setMembers.mock.lastCall[0].map(({ id }) => id)
  return { roster, members, logger, candidate, toMember, rememberMembers, meet, elapse, dialled }
}

test('the configuration is sent only when the outgoing call connection is up', () => {
  const { roster, members, toMember } = setUp()
  roster.connectionChanged({ type: 'up', peer: PEER.id, channel: 'raft', direction: 'out' })
  roster.connectionChanged({ type: 'up', peer: PEER.id, channel: 'call', direction: 'in' })
  expect(toMember).not.toHaveBeenCalled()
  roster.connectionChanged({ type: 'up', peer: PEER.id, channel: 'call', direction: 'out' })
  expect(toMember.mock.calls).toEqual([[MEMBERS_CALL, PEER.id, members.advertised]])
})

test('a connected candidate is met only once its data directory is admitted', async () => {
  const { candidate, meet, elapse } = setUp()
  candidate.isConnected = true
  const met = meet()
  await elapse(1_000)
  candidate.folderId = 'folder'
  await elapse(1_000)
  expect(await met).toBe('folder')
})

test.each([
  ['', 'member 3 does not answer at host:3'],
  ['certificate has expired', 'TLS with member 3 at host:3 fails: certificate has expired'],
])(
  'a candidate that never connects is refused and no longer dialled (TLS failure: "%s")',
  async (failure, text) => {
    const { candidate, meet, elapse, dialled } = setUp()
    candidate.tlsFailure = failure
    const met = meet()
    await elapse(4_000)
    expect(dialled()).toEqual([1, 2, 3])
    await elapse(2_000)
    expect(await met).toMatchObject({ code: 'PEER_REFUSED', message: expect.stringContaining(text) })
    expect(dialled()).toEqual([1, 2])
  },
)

test('a failure to store the addresses is a warning, but a defect is rethrown', () => {
  const { roster, logger, rememberMembers } = setUp()
  // A real promise would turn the rethrown defect into an unhandled rejection.
  const failWith = (error: Error): void => {
    rememberMembers.mockReturnValue({ catch: (handle: (error: Error) => void) => handle(error) })
    const configuration = { voters: FOUNDERS, votersOutgoing: [], learners: [] }
    roster.membersChanged({ latest: { index: logIndex(1), configuration }, committed: configuration })
  }
  failWith(new BrokerError('STORAGE_FAILED', 'the disk is full'))
  expect(() => failWith(new InvariantError('a rule'))).toThrow(InvariantError)
  expect(logger.phrases).toEqual(['could not store the member addresses'])
})
