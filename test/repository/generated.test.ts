/** The committed generated source is what `npm run generate` writes. */
import { expect, test } from 'vitest'
import { filesBelow, textOf } from '../support/tree.ts'

const script = new URL('../../scripts/generate.mjs', import.meta.url).href
const { generatedFiles } = (await import(script)) as { generatedFiles: () => Map<string, string> }
const expected = generatedFiles()

test.each([...expected])('%s is up to date', (path, text) => {
  expect(textOf(path) === text, 'run: npm run generate').toBe(true)
})

test('the generated directories hold exactly the generated files', () => {
  const present = filesBelow(['src']).filter((path) => path.includes('/generated/'))
  expect(present.sort()).toEqual([...expected.keys()].sort())
})
