import { expect, test } from 'vitest'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'

test.each([
  ['tag', '||', 'the filter expression names no tag'],
  ['tag', 'x'.repeat(65_537), 'the filter expression names no tag'],
  ['sql', 'a >', 'the SQL filter is illegal at character 4'],
] as const)('illegal %s expression %# is a bad request that states the reason', (language, text, reason) => {
  expect(() => parseFilter(language, text)).toThrow(
    expect.objectContaining({ code: 'BAD_REQUEST', message: expect.stringContaining(reason) }),
  )
})
