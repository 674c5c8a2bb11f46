/** The CLI and the console print decoded messages as JSON, so a decoded message has only the fields of its type. */
import { expect, test } from 'vitest'
import { serviceNames } from '../../src/rpc/proto-types.ts'
import { callsOf, codecOf, type MessageShape } from '../../src/rpc/protos.ts'

/** A message in which every field is set, at any depth. */
function filled({ fields }: MessageShape): object {
  return Object.fromEntries(
    fields.map(({ name, type, isRepeated, isMap, message }) => {
      const scalars: Record<string, unknown> = { string: 'x', bool: true, bytes: Buffer.from('x') }
      const value = message === undefined ? (scalars[type] ?? 1) : filled(message())
      return [name, isMap ? { _own: Reflect.get(value, 'value') } : isRepeated ? [value] : value]
    }),
  )
}

test('a response of dledger.v1 decodes to exactly the fields that were set', () => {
  const services = serviceNames().filter((name) => name.startsWith('dledger.v1.'))
  const calls = services.flatMap((name) => Object.values(callsOf(name)))
  // The results of an append stream are a oneof, and are never printed.
  for (const { path, response, responseShape } of calls.filter((call) => !call.requestStream)) {
    const message = filled(responseShape())
    expect(response.decode(response.encode(message)), path).toEqual(message)
  }
})

test('a declared oneof names the field that is set, also in a nested message', () => {
  const { encode, decode } = codecOf('dledger.v1.AppendStreamResponse')
  expect(decode(encode({ results: [{ failed: {} }, {}] }))).toStrictEqual({
    results: [{ result: 'failed', failed: { code: '', message: '', outcome: '' } }, {}],
  })
})

test('a request with several fields of a oneof keeps them all, so it means the same as in earlier releases', () => {
  const { encode, decode } = codecOf('dledger.v1.ChangeMembersRequest')
  const [add, remove] = [encode({ add: { id: 4 } }), encode({ remove: { id: 2 } })]
  for (const bytes of [Buffer.concat([add, remove]), Buffer.concat([remove, add])])
    expect(decode(bytes)).toMatchObject({ add: { id: 4 }, remove: { id: 2 }, change: 'remove' })
})
