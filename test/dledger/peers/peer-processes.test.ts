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
