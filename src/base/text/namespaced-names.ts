/**
 * The name under which the broker stores a topic or group of a namespace: `namespace%name`, after any `%DLQ%` or
 * `%RETRY%` prefix (RocketMQ `NamespaceUtil`). A namespace contains no `%`, so distinct pairs have distinct names.
 *
 * Pure.
 */

const DERIVED_PREFIX = /^(?:%DLQ%|%RETRY%)*/

/** The stored name. A blank name stays blank, so that the handler treats it as it does without a namespace. */
export function qualify(namespace: string, name: string): string {
  if (name.trim() === '') return name
  const at = prefixLength(name)
  return `${name.slice(0, at)}${namespace}%${name.slice(at)}`
}

/** The client's name for a stored name; `undefined` when the name is outside the namespace. */
export function unqualify(namespace: string, stored: string): string | undefined {
  const at = prefixLength(stored)
  if (!stored.startsWith(`${namespace}%`, at)) return undefined
  return stored.slice(0, at) + stored.slice(at + namespace.length + 1)
}

function prefixLength(name: string): number {
  return name.startsWith('%') ? (DERIVED_PREFIX.exec(name)?.[0].length ?? 0) : 0
}
