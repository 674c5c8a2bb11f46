/** A step of `npm run generate`: rewrites the generated parts of the manual. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT, useCompileCache } from './setup.mjs'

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

/** Loads the `reference.ts` of each directory and updates its page, or each of its `PAGES`, in place. */
export async function writeReferencePages() {
  useCompileCache()
  for (const directory of DIRECTORIES) {
    const { PAGES, REFERENCE_PATH, withCurrentTables } = await import(`../${directory}/reference.ts`)
    for (const [page, update] of Object.entries(PAGES ?? { [REFERENCE_PATH]: withCurrentTables })) {
      writeFileSync(join(ROOT, page), update(readFileSync(join(ROOT, page), 'utf8')))
    }
  }
}
