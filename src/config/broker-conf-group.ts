/**
 * The name of a group whose broker.conf has a `dLegerGroup` that differs from its `brokerName`. If all members have the
 * same `brokerName`, that is the name. If not, they share only `dLegerGroup`. One file cannot show which is the case, so
 * the founders find out from their greetings, and the data directory records the result.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { IDENTITY_PATH } from '../base/identity-path.ts'
import type { BrokerConfig } from './config.ts'
import { valueAt } from './config-keys.ts'

const CLUSTER_ID_LENGTH_MAX = 100

/** The id under which members with a broker.conf found their group. */
export function implicitClusterId({ group, cluster }: Pick<BrokerConfig, 'group' | 'cluster'>): string {
  return `${group}-${cluster}`.slice(0, CLUSTER_ID_LENGTH_MAX)
}

/** Whether the group that this member belongs to, or is to join, is named after `dLegerGroup`. */
export function usesDLegerGroup(
  dLegerGroup: string,
  {
    cluster,
    data,
    join: joined,
  }: { readonly cluster: string; readonly data: string; readonly join?: string | undefined },
): boolean {
  const stored = valueAt(storedIdentity(data), ['group'])
  if (stored !== undefined) return stored === dLegerGroup
  return joined?.startsWith(implicitClusterId({ group: dLegerGroup, cluster })) === true
}

/** The unchecked content of the identity file. Opening the data directory reports a file that cannot be read. */
export function storedIdentity(directory: string): unknown {
  try {
    return JSON.parse(readFileSync(join(directory, IDENTITY_PATH), 'utf8'))
  } catch {
    return undefined
  }
}
