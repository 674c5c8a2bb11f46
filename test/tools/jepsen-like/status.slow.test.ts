import { expect, test } from 'vitest'
import { checkDigests } from '../../../jepsen-like/checkers/digests.ts'
import { digestsIn } from '../../../jepsen-like/status.ts'

test('digests are read from the named group', () => {
  const member = { id: 2, digests: [{ index: 7, digest: 'ab' }] }
  const groups = [
    { group: 'a', members: [{ id: 1 }] },
    { group: 'b', members: [member] },
  ]
  expect(digestsIn(JSON.stringify({ groups }), 'b')).toEqual([member])
})

test.each(['', '{"groups":[{"gro', '{}'])('the CLI output %j leaves the digests unknown', (output) => {
  expect(checkDigests(digestsIn(output)).verdict).toBe('unknown')
})
