/** Files with a secret key are read as written, and errors never quote them. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { exposedFileWarning } from '../../src/config/config-text.ts'
import { readCredentialsFile, readSecretFile } from '../../src/config/credentials-file.ts'

const directory = mkdtempSync(join(tmpdir(), 'credentials-'))
afterAll(() => rmSync(directory, { recursive: true }))

function fileWith(content: string | Buffer): string {
  const file = join(directory, 'user.yaml')
  writeFileSync(file, content)
  return file
}

test.each([
  ['accessKey: 007\nsecretKey: 1e3\n', '007', '1e3'],
  ['\uFEFFaccessKey: true\r\nsecretKey: ${HOME}\r\n', 'true', '${HOME}'],
  ['{"accessKey": "a", "secretKey": "*b #c"}', 'a', '*b #c'],
  [Buffer.from('\uFEFFaccessKey: a\nsecretKey: null', 'utf16le'), 'a', 'null'],
])('values stay text: %j', (content, accessKey, secretKey) => {
  expect(readCredentialsFile(fileWith(content))).toEqual({ accessKey, secretKey })
})

test('a profile of the CLI serves as a user file', () => {
  const file = fileWith('accessKey: a\nsecretKey: b\nendpoints: [h:1, h:2]\ntls: true\nca: ca.crt')
  expect(readCredentialsFile(file)).toEqual({ accessKey: 'a', secretKey: 'b' })
})

test.each([
  ['hunter2', 'expected lines of the form'],
  ['accessKey: a\nhunter2: b', 'line 2, column 1, a key is unknown'],
  ['accessKey: a\nsecret_key: hunter2', 'key "secret_key" is unknown, did you mean "secretKey"'],
  ['accessKey: a\nsecretKey: "hunter2', /a missing quote.* at line 2/],
  ['accessKey: a\nsecretKey: !hunter2', 'starts with ! at line 2, column 12'],
  ['accessKey: a\nsecretKey: *hunter2', '"secretKey" must be text'],
  ['accessKey: a\nsecretKey: &hunter2 b', '"secretKey" must be text'],
  ['accessKey: a\nsecretKey: [hunter2]', '"secretKey" must be text'],
  ['secretKey: hunter2\nsecretKey: hunter2', 'duplicate key at line 2'],
  ['secretKey: hunter2', '"accessKey" is missing'],
  ['accessKey: hunter2\nsecretKey:', '"secretKey" is missing'],
])('the error for %j does not quote the file', (content, reason) => {
  const file = fileWith(content)
  expect(() => readCredentialsFile(file)).toThrow(reason)
  expect(() => readCredentialsFile(file)).toThrow(
    expect.toSatisfy((error: unknown) => !inspect(error, { depth: 9 }).includes('hunter2')),
  )
})

test('a list is accepted only where it is expected', () => {
  const file = fileWith('endpoints: [a:1, b:2]')
  expect(readSecretFile(file, ['endpoints'], ['endpoints'])).toEqual({ endpoints: 'a:1,b:2' })
  expect(() => readSecretFile(file, ['endpoints'])).toThrow('must be text')
})

test('a file that every user can read gets a warning', () => {
  const file = fileWith('')
  chmodSync(file, 0o644)
  expect(exposedFileWarning(file)).toContain('readable by other users (mode 644)')
  chmodSync(file, 0o640)
  expect(exposedFileWarning(file)).toBeUndefined()
})
