/** A step of `npm run generate`: rewrites the tables of the configuration reference (test/config/reference.ts). */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { compileTool, ROOT } from './setup.mjs'

/** Compiles the schemas and updates the page in place. */
export async function writeConfigReference() {
  compileTool(['test/config/reference.ts'], ['src/base', 'src/config', 'test/config'], 'dist-reference')
  const renderer = pathToFileURL(join(ROOT, 'dist-reference', 'test', 'config', 'reference.js')).href
  const { REFERENCE_PATH, withCurrentTables } = await import(renderer)
  const path = join(ROOT, REFERENCE_PATH)
  writeFileSync(path, withCurrentTables(readFileSync(path, 'utf8')))
}
