import { expect, test } from 'vitest'
import { ownedClientId, soleOwner, splitClientId } from '../../../src/base/access/client-id.ts'

test('an owned id gives back its user and its id, also one with slashes', () => {
  expect(splitClientId(ownedClientId('eve', 'ann/host@1'))).toEqual({ user: 'eve', clientId: 'ann/host@1' })
  expect(ownedClientId(undefined, 'host@1')).toBe('host@1')
})

test('a bare id has an owner only while one user presents it', () => {
  expect([soleOwner([]), soleOwner([{}, { user: 'ann' }, { user: 'ann' }])]).toEqual([undefined, 'ann'])
  expect(() => soleOwner([{ user: 'ann' }, { user: 'eve' }])).toThrow('several users')
})
