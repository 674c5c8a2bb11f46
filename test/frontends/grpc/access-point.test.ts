import { expect, test } from 'vitest'
import { accessPoint } from '../../../src/frontends/grpc/access-point.ts'

const at = (...hosts: string[]) => hosts.map((host) => ({ host, port: 8081 }))

test('an access point holds every address of the family of the first', () => {
  expect(accessPoint(at('127.0.0.1', '::1', '127.0.0.2'))).toEqual({
    scheme: 1,
    addresses: at('127.0.0.1', '127.0.0.2'),
  })
  expect(accessPoint(at('::1', '127.0.0.1'))).toEqual({ scheme: 2, addresses: at('::1') })
})

test('an access point holds only one domain name', () => {
  expect(accessPoint(at('a.test', 'b.test'))).toEqual({ scheme: 3, addresses: at('a.test') })
})
