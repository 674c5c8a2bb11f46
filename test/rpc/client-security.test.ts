import { expect, test } from 'vitest'
import { secureContextOf, signatureHeaders } from '../../src/rpc/client-security.ts'

test('a call is signed with the HMAC-SHA1 of its UTC time', () => {
  // printf 20260102T030405Z | openssl dgst -sha1 -hmac secret
  expect(
    signatureHeaders({ accessKey: 'app', secretKey: 'secret' }, Date.UTC(2026, 0, 2, 3, 4, 5, 678)),
  ).toEqual({
    'x-mq-date-time': '20260102T030405Z',
    authorization:
      'MQv2-HMAC-SHA1 Credential=app, SignedHeaders=x-mq-date-time, Signature=B8233E003C697C8C4218A6AFC2BC397A08E8F645',
  })
})

test('unusable TLS files are named', () => {
  expect(() => secureContextOf({ caPath: 'missing.crt' })).toThrow(
    'cannot read the CA certificate missing.crt',
  )
  expect(() => secureContextOf({ caPath: 'package.json' })).toThrow('package.json contains no CA certificate')
  expect(() => secureContextOf({ certPath: 'client.crt' })).toThrow('must be given together')
})
