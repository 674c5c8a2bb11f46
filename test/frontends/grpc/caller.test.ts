import { describe, expect, test } from 'vitest'
import { callerOf } from '../../../src/frontends/grpc/caller.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { codeOf } from './support/code-of.ts'
import { callContext } from './support/facade-world.ts'

describe('a caller', () => {
  test('is known by its client id, and the rest may be missing', () => {
    const headers = { 'x-mq-language': '', 'x-mq-client-version': '', 'user-agent': 'grpc-node-js/1.14.7' }
    const caller = callerOf(callContext(0, headers))
    const userAgent = 'grpc-node-js/1.14.7'
    expect(caller).toEqual({
      clientId: 'host@1@0@abc',
      language: '',
      clientVersion: '',
      userAgent,
      host: '10.0.0.9',
    })
  })

  test('without a client id is refused', () => {
    expect(codeOf(() => callerOf(callContext(0, { 'x-mq-client-id': '' })))).toBe(Code.CLIENT_ID_REQUIRED)
  })

  test('with an endless client id is refused, and other long headers are cut', () => {
    const long = 'x'.repeat(513)
    expect(codeOf(() => callerOf(callContext(0, { 'x-mq-client-id': long })))).toBe(
      Code.REQUEST_HEADER_FIELDS_TOO_LARGE,
    )
    expect(callerOf(callContext(0, { 'x-mq-language': long })).language.length).toBe(256)
  })
})
