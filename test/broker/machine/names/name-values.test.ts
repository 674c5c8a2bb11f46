import { expect, test } from 'vitest'
import { FIELD_BYTES_MAX, NAME_VALUES_BYTES_MAX, NAME_VALUES_MAX } from '../../../../src/base/limits.ts'
import type { Reply } from '../../../../src/broker/machine/commands.ts'
import { setNameValue } from '../../../../src/broker/machine/names/set-name-value.ts'
import { MachineState } from '../../../../src/broker/machine/state.ts'

let requests = 0

function set(state: MachineState, key: string, value: string | null, id = ++requests): Reply {
  const request = Buffer.alloc(16)
  request.writeUInt32BE(id)
  return setNameValue(state, { type: 'setNameValue', request, namespace: 'n', key, value })
}

test('a repeated request does not undo a later change', () => {
  const state = new MachineState()
  set(state, 'k', 'first', 0)
  set(state, 'k', 'second')
  set(state, 'k', 'first', 0)
  expect(state.nameValues.list('n')).toEqual([['k', 'second']])
})

test.each([
  ['keys', '', NAME_VALUES_MAX],
  ['bytes', 'x'.repeat(FIELD_BYTES_MAX - 6), NAME_VALUES_BYTES_MAX / FIELD_BYTES_MAX],
])('at the limit on %s a key can be replaced, and added only after a deletion', (_, value, count) => {
  const state = new MachineState()
  for (let i = 0; i < count; i++) set(state, String(10_000 + i), value)
  expect(set(state, 'extra', value)).toMatchObject({ code: 'LIMIT_REACHED' })
  expect(set(state, '10000', value)).toEqual({ type: 'done' })
  set(state, '10000', null)
  expect(set(state, 'extra', value)).toEqual({ type: 'done' })
})

test('a key is limited in bytes', () => {
  expect(set(new MachineState(), 'é'.repeat(128), '')).toMatchObject({ code: 'BAD_REQUEST' })
})
