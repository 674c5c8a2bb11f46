import { expect, test } from 'vitest'
import { clientVersion } from '../../../../src/frontends/classic/session/client-version.ts'

test.each([
  ['JAVA', 212, '4.0.0-SNAPSHOT'],
  ['JAVA', 409, '4.9.8'],
  ['JAVA', 475, '5.3.1'],
  ['JAVA', 513, '5.5.0'],
  ['JAVA', 611, '5.9.9'],
  ['JAVA', 211, 'protocol 211'],
  ['JAVA', 612, 'protocol 612'],
  ['GO', 317, 'protocol 317'],
])('a %s client that sends %i has the version %s', (language, ordinal, version) => {
  expect(clientVersion(language, ordinal)).toBe(version)
})
