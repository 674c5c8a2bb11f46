/** Renders the published OpenAPI file, for `npm run generate`. */
import { OPENAPI } from '../../../src/frontends/http/openapi.ts'

export const REFERENCE_PATH = 'docs/reference/openapi.json'

export function withCurrentTables(): string {
  return `${JSON.stringify(OPENAPI, null, 2)}\n`
}
