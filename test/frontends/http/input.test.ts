import { expect, test } from 'vitest'
import { parseJson } from '../../../src/frontends/http/input.ts'
import { BATCH } from '../../../src/frontends/http/schemas.ts'

test('a second list of messages is refused, unless it is the text of a body', () => {
  const twice = '{"messages": [{"body": "a"}], "messages": [{"body": "b"}]}'
  expect(() => parseJson(BATCH, Buffer.from(twice))).toThrow('more than one list')
  const batch = { messages: [{ body: twice }] }
  expect(parseJson(BATCH, Buffer.from(JSON.stringify(batch)))).toEqual(batch)
})
