/**
 * The name under which the broker stores a topic or group of a namespace: `namespace%name`, after any `%DLQ%` or
 * `%RETRY%` prefix (RocketMQ `NamespaceUtil`). A namespace contains no `%`, so distinct pairs have distinct names.
 *
 * Pure.
 */
import { isName, TOPIC_NAME } from '../../base/text/request-rules.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { refuse } from '../refusal.ts'

/** The longest namespace. It also counts towards the length limit of each name in it. */
export const NAMESPACE_LENGTH_MAX = 64

const DERIVED_PREFIX = /^(?:%DLQ%|%RETRY%)*/

/** Throws `Refusal` BAD_REQUEST unless a client may use this namespace. */
export function checkNamespace(namespace: string): void {
  if (namespace.length > NAMESPACE_LENGTH_MAX) {
    refuse(Code.BAD_REQUEST, `a namespace has at most ${NAMESPACE_LENGTH_MAX} characters`)
  }
  if (!isName(TOPIC_NAME, namespace) || namespace.includes('%')) {
    refuse(
      Code.BAD_REQUEST,
      `namespace ${JSON.stringify(namespace)} may contain only letters, digits and | _ -`,
    )
  }
}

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
