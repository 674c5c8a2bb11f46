/** The action `Backup` in a policy command, which older members cannot decode. */
import { expect, test } from 'vitest'
import { Writer } from '../../../../src/base/bytes.ts'
import { ACCESS_KINDS, writeAccess } from '../../../../src/broker/machine/access/access-codec.ts'
import { decodeCommand } from '../../../../src/broker/machine/codec/command-decode.ts'
import { OPERATIONS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { entryOf } from '../../../auth/support/world.ts'

test('Backup is an unknown action below its format level, as it is for older members', () => {
  const entries = [entryOf('Backup Cluster')]
  const body = new Writer()
  writeAccess(body, { type: 'setPolicy', request: new Uint8Array(16), name: 'u', entries })
  const bytes = body.done()
  const decodeAt = (level: number): unknown => decodeCommand(ACCESS_KINDS.setPolicy, 1, bytes, level)
  expect(decodeAt(OPERATIONS_LEVEL)).toMatchObject({ entries })
  expect(() => decodeAt(OPERATIONS_LEVEL - 1)).toThrow('unknown action')
})
