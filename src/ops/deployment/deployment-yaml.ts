/** Reads the YAML of `deployment.yaml`, in which a written `null` removes a key and an empty value must not. */
import { isScalar, parseDocument, Scalar, visit } from 'yaml'
import { Memo } from './memo.ts'
import { isSection } from './settings.ts'

const EMPTY = Symbol('empty value')
const PARSED = new Memo<unknown>()

/**
 * Omits each key and list item that has no value, which is what remains when the lines below it are commented out. A section
 * with only such keys is omitted too, because some sections enable a feature by their presence. Throws `YAMLError`.
 */
export function parseDeploymentYaml(text: string): unknown {
  return PARSED.get(text, () => parseText(text))
}

function parseText(text: string): unknown {
  const document = parseDocument(text)
  const [error] = document.errors
  if (error !== undefined) throw error
  // The nodes stay until the aliases are resolved, because an empty value can have an anchor.
  visit(document, {
    Pair(_, pair) {
      pair.value ??= new Scalar(EMPTY)
    },
    Node(_, node) {
      if (isScalar(node) && node.value === null && node.source === '' && node.tag === undefined)
        node.value = EMPTY
    },
  })
  return withoutEmptyValues(document.toJS())
}

function withoutEmptyValues(value: unknown): unknown {
  if (value === EMPTY) return undefined
  if (Array.isArray(value)) {
    const items = value.map(withoutEmptyValues).filter((item) => item !== undefined)
    return items.length === 0 && value.length > 0 ? undefined : items
  }
  if (!isSection(value)) return value
  const entries = Object.entries(value).map(([key, inner]) => [key, withoutEmptyValues(inner)] as const)
  const kept = entries.filter(([, inner]) => inner !== undefined)
  return kept.length === 0 && entries.length > 0 ? undefined : Object.fromEntries(kept)
}
