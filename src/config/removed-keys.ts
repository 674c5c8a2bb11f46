/**
 * The keys that earlier releases had. A server refuses each with its upgrade step, unless the operator has nothing to decide.
 * The operator's commands pass over them, because they read the files that those releases generated, in order to replace them.
 */
import { stringify } from 'yaml'
import { isMapping, valueAt, withNestedKeys, withValueAt } from './config-keys.ts'
import { parseYaml } from './yaml-reader.ts'

/** By key, the reason and the step. */
export const REMOVED_KEYS: ReadonlyMap<string, string> = new Map([
  [
    'tls.caKey',
    'a server no longer holds the key of the CA. Renew tls.cert with "dledger cert renew FILE --ca FILE --days 820", remove this key, and move the file that it names off this host',
  ],
  ['metrics.auth', 'with "auth.mode: enforce", the metrics always require a user. Remove this key'],
])

/** By key, why it has no effect. A server only warns of these. */
export const OBSOLETE_KEYS: ReadonlyMap<string, string> = new Map([
  ['retention.graceHours', 'messages stay for their readers after an outage, as at any other time'],
])

/** The nested `keys` without the removed ones. A section that had only removed keys is left out. */
export function withoutRemovedKeys(keys: unknown, removed = REMOVED_KEYS, prefix = ''): unknown {
  if (!isMapping(keys)) return keys
  const entries = Object.entries(keys)
  const kept = entries.flatMap(([key, value]) => {
    const rest = removed.has(prefix + key)
      ? undefined
      : withoutRemovedKeys(value, removed, `${prefix}${key}.`)
    return rest === undefined ? [] : [[key, rest] as const]
  })
  return prefix !== '' && entries.length > 0 && kept.length === 0 ? undefined : Object.fromEntries(kept)
}

/** Only the removed ones of the nested `keys`. */
export function removedKeysIn(keys: unknown): Readonly<Record<string, unknown>> {
  const found = [...REMOVED_KEYS.keys()]
    .map((name) => name.split('.'))
    .filter((path) => valueAt(keys, path) !== undefined)
    .reduce<unknown>((result, path) => withValueAt(result, path, valueAt(keys, path)), {})
  return isMapping(found) ? found : {}
}

/** The text of a configuration of any release, as this one accepts it. Malformed text is left for its reader to refuse. */
export function withoutRemovedLines(text: string): string {
  try {
    const keys = withNestedKeys(parseYaml(text, { textKeys: ['cluster', 'group'] }))
    return Object.keys(removedKeysIn(keys)).length === 0 ? text : stringify(withoutRemovedKeys(keys))
  } catch {
    return text
  }
}
