/** Reads the YAML of `deployment.yaml`, in which a written `null` removes a key and an empty value must not. */
import { parseYaml } from '../../config/yaml-reader.ts'
import { Memo } from './memo.ts'

const PARSED = new Memo<unknown>()
const NAME_KEYS = ['cluster', 'name', 'foundingClusterId']

/** Throws `TextError`. */
export function parseDeploymentYaml(text: string): unknown {
  return PARSED.get(text, () => parseYaml(text, { omitsEmpty: true, textKeys: NAME_KEYS }))
}
