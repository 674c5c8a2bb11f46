/** A setting accepts what the configuration file accepts for the same key. */
import { expect, test } from 'vitest'
import { checkChange, parseSetting, settingText } from '../../../src/base/attributes/setting-values.ts'
import { GROUP_SETTINGS } from '../../../src/base/attributes/settings.ts'
import { configKeys } from '../../../src/config/config-keys.ts'
import { brokerSchema } from '../../../src/config/config-schema.ts'

const TEXTS = [
  '',
  '0',
  '1',
  '-1',
  '1.5',
  'yes',
  'off',
  '90m',
  '3d',
  '400d',
  '1_000',
  '127MiB',
  '128MiB',
  '2TB',
  'x',
]

test.each(Object.entries(GROUP_SETTINGS))(
  '%s has the notation and the bounds of the file',
  (key, { min, max }) => {
    const schema = configKeys(brokerSchema).find(({ name }) => name === key)?.schema
    for (const text of [...TEXTS, ...[min - 1, min, max, max + 1].map(String)]) {
      const inFile = schema?.safeParse(text)
      const parse = (written: string): number => parseSetting({ scope: 'group', key }, written)
      if (inFile?.success === false) expect(() => parse(text), text).toThrow(`${key} is `)
      else
        expect([parse(text), parse(settingText(key, parse(text)))], text).toEqual(
          Array(2).fill(Number(inFile?.data)),
        )
    }
  },
)

test.each([
  [{ scope: 'group', name: '', key: 'retention.hour' }, 'did you mean retention.hours?'],
  [{ scope: 'group', name: '', key: 'retention.hours', value: 0 }, 'from 1h to 1000000h, not 0'],
  [{ scope: 'user', name: 'ann', key: 'quota.storedBytes' }, 'is not a key of a user'],
  [{ scope: 'namespace', name: 'a%b', key: 'quota.connections' }, 'invalid namespace name'],
  [{ scope: 'cluster', name: '', key: 'retention.hours' }, 'the scope is one of'],
])('an invalid change is refused with its cause: %o', (change, cause) => {
  expect(() => checkChange(change)).toThrow(cause)
})
