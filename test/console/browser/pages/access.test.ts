/** The input of the forms for users and policy entries. */
import { expect, test } from 'vitest'
import {
  type EntryForm,
  parseEntry,
  parseGraceMs,
  replacedEntry,
} from '../../../../src/console/browser/pages/access/inputs.ts'

const FORM: EntryForm = { resource: ' topic:orders* ', actions: ['Pub'], sources: '', decision: 'Allow' }

test('an entry is sent in canonical notation', () => {
  expect(parseEntry({ ...FORM, sources: '10.0.0.0/8， ::1' })).toEqual({
    resource: 'Topic:orders*',
    actions: ['Pub'],
    sourceIps: ['10.0.0.0/8', '::1'],
    decision: 'Allow',
  })
})

test('invalid input is refused with its cause, and never widens an entry', () => {
  expect(() => parseEntry({ ...FORM, sources: ' , ' })).toThrow('empty item')
  expect(() => parseEntry({ ...FORM, actions: [] })).toThrow('at least one action')
  expect(() => parseEntry({ ...FORM, resource: 'orders' })).toThrow('expected TYPE:NAME')
})

test('an entry replaces only the one with the same resource and decision', () => {
  const entries = [parseEntry({ ...FORM, decision: 'Deny' }), parseEntry(FORM)]
  expect(replacedEntry(FORM, entries)).toBe(entries[1])
  expect(replacedEntry({ ...FORM, resource: 'Top' }, entries)).toBeUndefined()
})

test('a grace period is a duration of at most 366 days', () => {
  expect(parseGraceMs('24h')).toBe(86_400_000)
  for (const text of ['367d', 'soon', '']) expect(() => parseGraceMs(text)).toThrow('at most 366d')
})
