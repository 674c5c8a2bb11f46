/** A step of `npm run generate`: rewrites the generated parts of the configuration and command-line references. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { compileTool, ROOT } from './setup.mjs'

const DIRECTORIES = ['test/config', 'test/cli']

/** Compiles the `reference.ts` of each directory and updates its page in place. */
export async function writeReferencePages() {
  const renderers = DIRECTORIES.map((directory) => `${directory}/reference.ts`)
  compileTool(renderers, ['src', 'test/support', ...DIRECTORIES], 'dist-reference')
  for (const directory of DIRECTORIES) {
    const renderer = pathToFileURL(join(ROOT, 'dist-reference', directory, 'reference.js')).href
    const { REFERENCE_PATH, withCurrentTables } = await import(renderer)
    const path = join(ROOT, REFERENCE_PATH)
    writeFileSync(path, withCurrentTables(readFileSync(path, 'utf8')))
  }
}
