/** Calls of dledger.v1.Settings for the `config` and `quota` commands. */
import { randomUUID } from 'node:crypto'
import { updatesOf } from '../../base/attributes/setting-values.ts'
import type { SettingChange } from '../../base/attributes/settings.ts'
import type { SettingEntry, SettingsCalls } from '../../rpc/generated/settings-types.ts'
import type { CommonOptions } from '../options/cli-options.ts'
import { warnAboutUnreachable } from './access-client.ts'
import { scopedCallerOf } from './service-calls.ts'

/** For each member. A change can wait 10 s for a leader and 3 s for the other members. */
const CALL_MS = 15_000

/** One call, on the first member that answers. */
export const callSettings = scopedCallerOf<SettingsCalls>('dledger.v1.Settings', CALL_MS)

/** The settings of a scope and a name; an empty one selects all. The fields have the order that `--json` prints. */
export async function listSettings(options: CommonOptions, scope = '', name = ''): Promise<SettingEntry[]> {
  const { settings } = await callSettings(options, 'List', { scope, name })
  return settings.map(({ scope, name, key, value, source, brokerGroup }) => ({
    scope,
    name,
    key,
    ...(value !== undefined && { value }),
    source,
    ...(brokerGroup !== undefined && { brokerGroup }),
  }))
}

/** Makes a change once, even if it is retried on another member. Warns about members that have not applied it. */
export async function changeSettings(
  options: CommonOptions,
  changes: readonly SettingChange[],
  acceptDataLoss = false,
): Promise<void> {
  const request = { changes: updatesOf(changes), acceptDataLoss, requestId: randomUUID() }
  warnAboutUnreachable((await callSettings(options, 'Change', request)).unreachable)
}
