import { expect, test } from 'vitest'
import { siteNameFault } from '../../../src/dledger/membership/site-rules.ts'

test('a site name is short and safe as a command argument', () => {
  const valid = ['a', 'eu-West_1.b', 'x'.repeat(63)]
  const invalid = ['', '-a', 'a b', 'a\n', 'a/b', 'x'.repeat(64)]
  expect([...valid, ...invalid].filter((name) => siteNameFault(name) === undefined)).toEqual(valid)
})
