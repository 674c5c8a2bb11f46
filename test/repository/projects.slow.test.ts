/** A misspelled kind, or a new folder of suites that vitest.config.ts lacks, must not leave a test file out of every run. */
import { relative } from 'node:path'
import { expect, test } from 'vitest'
import { createVitest } from 'vitest/node'
import { filesBelow } from '../support/tree.ts'

test('every test file belongs to exactly one project', async () => {
  const vitest = await createVitest('test', { watch: false })
  try {
    const found = await vitest.globTestSpecifications()
    const paths = found.map(({ moduleId }) => relative(vitest.config.root, moduleId).replaceAll('\\', '/'))
    const files = filesBelow(['test']).filter((path) => path.endsWith('.test.ts'))
    expect(paths.sort()).toEqual(files.sort())
  } finally {
    await vitest.close()
  }
})
