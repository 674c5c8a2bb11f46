/** Renders the published OpenAPI file, for `npm run generate`. */
import { OPENAPI } from '../../src/rest/openapi.ts'

export const REFERENCE_PATH = 'docs/reference/openapi.json'

export function withCurrentTables(): string {
  return `${JSON.stringify(OPENAPI, null, 2)}\n`
}
