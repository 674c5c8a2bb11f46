import { expect, test } from 'vitest'
import { unknownVariableWarnings } from '../../src/config/environment.ts'
import { filesBelow, textOf } from '../support/tree.ts'

const MESSAGE_PROPERTY = 'DLEDGER_BODY_ENCODING'

test('a server knows every variable that the programs and their tools name', () => {
  const names = filesBelow(['src', 'bin', 'deploy', 'scripts', 'harness', '.ci'])
    .flatMap((path) => textOf(path).match(/\bDLEDGER_[A-Z\d_]+/g) ?? [])
    .filter((name) => name !== MESSAGE_PROPERTY)
  expect(names).toContain('DLEDGER_SSH')
  expect(unknownVariableWarnings(Object.fromEntries(names.map((name) => [name, 'x'])), '')).toEqual([])
})
