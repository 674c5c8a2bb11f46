/** A step of `npm run generate`: rewrites the generated parts of the manual. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { compileTool, ROOT } from './setup.mjs'

const DIRECTORIES = [
  'test/config',
  'test/cli',
  'test/frontends/http',
  'test/broker/attributes',
  'test/broker/write',
  'test/frontends/admin',
  'test/health/advice',
  'test/health/findings',
  'test/suites/kubernetes',
  'test/tools/ci',
  'test/repository/manual',
]

/** Compiles the `reference.ts` of each directory and updates its page, or each of its `PAGES`, in place. */
export async function writeReferencePages() {
  const renderers = DIRECTORIES.map((directory) => `${directory}/reference.ts`)
  compileTool(renderers, ['src', 'test/support', ...DIRECTORIES], 'dist-reference')
  for (const directory of DIRECTORIES) {
    const renderer = pathToFileURL(join(ROOT, 'dist-reference', directory, 'reference.js')).href
    const { PAGES, REFERENCE_PATH, withCurrentTables } = await import(renderer)
    for (const [page, update] of Object.entries(PAGES ?? { [REFERENCE_PATH]: withCurrentTables })) {
      writeFileSync(join(ROOT, page), update(readFileSync(join(ROOT, page), 'utf8')))
    }
  }
}
