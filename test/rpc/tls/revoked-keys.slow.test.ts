/** The format of the list of revoked keys. */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseRevokedKeys, REVOKED_KEYS_MAX } from '../../../src/rpc/tls/revoked-keys.ts'

const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex')

test('a list of version 1 is read, with comments and capital letters', () => {
  const text = readFileSync(join(import.meta.dirname, '../../formats/revoked-keys-1.txt'), 'utf8')
  expect([...parseRevokedKeys({ label: 'list', text })]).toEqual([hashOf('a\n'), hashOf('b\n')])
})

test.each([
  ['is empty', '\n'],
  ['line 2 is not', `# cut off\n${hashOf('a').slice(1)}`],
  ['has more than', Array.from({ length: REVOKED_KEYS_MAX + 1 }, (_, at) => hashOf(`${at}`)).join('\n')],
])('an invalid list is refused: %s', (fault, text) => {
  expect(() => parseRevokedKeys({ label: 'list', text })).toThrow(fault)
})
