import { expect, test } from 'vitest'
import { filesBelow, textOf } from '../../support/tree.ts'

test('no command opens a connection without the credentials and TLS settings', () => {
  const bypass = /\bopenClient[<(]|new FailoverClient|new (?:Messaging|Pull)Client\((?!.*openMessaging)/
  expect(filesBelow(['src/cli', 'src/ops']).filter((file) => bypass.test(textOf(file)))).toEqual([
    'src/ops/clients/connections.ts',
  ])
})
