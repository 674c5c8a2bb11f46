/** No decision reads a sentence of this program. A simple check of the source, which finds the usual ways to do so. */
import { expect, test } from 'vitest'
import { filesBelow, textOf } from '../support/tree.ts'

/** The files that may read sentences, and whose sentences they read. */
const READERS: Readonly<Record<string, string>> = {
  'config/json-reader.ts': 'V8',
  'cli/help/option-hint.ts': 'commander',
  'dledger/membership/cluster-lineage.ts': 'stored fences',
  'health/status/member/name-server-failures.ts': 'OpenSSL',
  'backup/storage/s3-client.ts': 'OpenSSL',
  'client/errors/access-failure.ts': 'OpenSSL and grpc-js',
  'client/errors/error-description.ts': 'Node and grpc-js',
  'client/errors/error-mapping.ts': 'grpc-js',
  'frontends/classic/failover/member-name.ts': 'Node',
  'namesrv/client.ts': 'grpc-js',
  'ops/deploy/release/release-level.ts': 'the source code in an archive',
  'rpc/limits/file-descriptors.ts': 'Linux',
  'rpc/tls/tls-material.ts': 'OpenSSL',
  'store/level-kv.ts': 'LevelDB',
  'base/errors.ts': 'its own prefix, to add it only once',
  'client/tools/failover-client.ts': 'an address, to leave it out',
  'cluster/growth/join.ts': 'an address, to add it only once',
  'cluster/fan-out/merge.ts': 'a quoted name, under the rule of base/access/hidden-names.ts',
}

const SENTENCE = String.raw`(?:\b(?:message|reason|refusal|problem|warning|advice|sentence|cause|details|remark|description|fenced|error)|\w(?:Reason|Refusal|Error)|messageOf\([\w.]+\))`
const TWO_WORDS = String.raw`[a-zA-Z]{2,} [a-zA-Z]{2,}`
const READINGS = [
  new RegExp(String.raw`${SENTENCE}\??\.(?:includes|startsWith|endsWith|match|search|indexOf)\(`),
  new RegExp(String.raw`\.(?:test|exec)\((?:\w+\.)*${SENTENCE}\)`),
  new RegExp(String.raw`${SENTENCE} [!=]== ['"\x60][^'"\x60]*${TWO_WORDS}`),
  new RegExp(String.raw`\.(?:includes|startsWith|endsWith)\(['"\x60][^'"\x60]*\b[a-z]{2,} [a-z]{2,}`),
  /\/[^/]*\b[a-z]{2,} [a-z]{2,}[^/]*\/[a-z]*\.(?:test|exec)\(/,
]

function readsSentence(line: string): boolean {
  return READINGS.some((pattern) => pattern.test(line))
}

const found = filesBelow(['src'])
  .filter((path) => /\.tsx?$/.test(path) && !path.includes('/generated/'))
  .flatMap((path) =>
    textOf(path)
      .split('\n')
      .filter(readsSentence)
      .map((line) => ({ file: path.slice('src/'.length), line: line.trim() })),
  )

test('only the listed files read sentences: give the finding, problem or error a code instead', () => {
  expect(found.filter(({ file }) => !(file in READERS))).toEqual([])
})

test('every listed file still reads sentences', () => {
  expect(Object.keys(READERS).filter((reader) => !found.some(({ file }) => file === reader))).toEqual([])
})

test.each([
  'reasons.filter((reason) => reason.startsWith(name))',
  'if (OTHER_GROUP.test(error.message)) return',
  'errorAt(state)?.startsWith("connection refused")',
  "change.reason === 'a leader was heard'",
  '/continues as "([^"]+)"/.exec(stored)',
  'messageOf(cause).includes(CODE)',
])('the check finds %s', (line) => {
  expect(readsSentence(line)).toBe(true)
})
