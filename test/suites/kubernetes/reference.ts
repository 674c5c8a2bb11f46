/** Renders the configuration keys that the Helm chart accepts, for `npm run generate`. */
import { stringify } from 'yaml'
import { configKeys, withValueAt } from '../../../src/config/config-keys.ts'
import { brokerSchema } from '../../../src/config/config-schema.ts'

export const REFERENCE_PATH = 'deploy/helm/dledger/generated/config-keys.yaml'

export function withCurrentTables(): string {
  const keys = configKeys(brokerSchema).reduce<unknown>((tree, { path }) => withValueAt(tree, path, true), {})
  return `# The keys of a member's configuration. Do not edit; run "npm run generate".\n${stringify(keys)}`
}
