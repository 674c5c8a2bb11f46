import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { PeerProcesses } from '../../../src/dledger/peers/peer-processes.ts'

test('a clone with the memory of a process does not replace its connection, and a new address works once that has ended', () => {
  const processes = new PeerProcesses()
  const greeting = {
    fromId: nodeId(2),
    channel: 'raft',
    folderId: 'f',
    startCount: 1,
    processId: 'p',
    level: 1,
    version: '',
  } as const
  const connection = { ended: false, end: () => undefined }
  const origin = { direction: 'in', address: 'a', connection } as const
  processes.admitted(greeting, origin)
  expect(processes.refusalOf(greeting, origin)).toBeNull()
  expect(processes.refusalOf(greeting, { ...origin, address: 'b' })).toMatchObject({
    code: 'duplicate-member',
  })
  connection.ended = true
  expect(processes.refusalOf(greeting, { ...origin, address: 'b' })).toBeNull()
})

test.each([
  ['in', 'in', 'another', false],
  ['in', 'in', 'second', true],
  ['in', 'out', 'another', true],
  ['out', 'in', 'second', false],
  ['out', 'out', 'another', false],
] as const)(
  'with the first process connected %s, the second connects %s after a refusal by %s: admitted is %s',
  (held, direction, refuser, isAdmitted) => {
    const processes = new PeerProcesses()
    const member = {
      fromId: nodeId(2),
      channel: 'raft',
      folderId: 'f',
      startCount: 1,
      level: 1,
      version: '',
    } as const
    const origin = { address: 'a', connection: { ended: false, end: () => undefined } }
    processes.admitted({ ...member, processId: 'first' }, { ...origin, direction: held })
    processes.refusedBy(member.fromId, refuser)
    const refusal = processes.refusalOf({ ...member, processId: 'second' }, { ...origin, direction })
    expect(refusal === null).toBe(isAdmitted)
  },
)
