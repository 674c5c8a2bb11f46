/** Regression seeds of the condition `secondGroup`. */
import { expect, test } from 'vitest'
import { runServiceSeed } from '../seed.ts'
import { drawDirectedSettings } from '../settings.ts'

test('a second group stores messages although it is impaired for nearly the whole seed', async () => {
  expect((await runServiceSeed(drawDirectedSettings(91267))).failure).toBeNull()
})
