/**
 * The command that changes settings, and its bytes.
 *
 *   100 changeSettings   16 request, list of: u8 scope, name, key, u8 is set, and if so u64 value
 */
import { assert } from '../../../base/assert.ts'
import { SETTING_SCOPES, type SettingChange, type SettingId } from '../../../base/attributes/settings.ts'
import type { Reader, Writer } from '../../../base/bytes.ts'
import { BOOLEANS, readChoice } from '../access/access-codec.ts'
import { readList } from '../classic/classic-codec.ts'
import type { RequestKey } from '../primitives.ts'

const REQUEST_BYTES = 16

export const SETTINGS_KINDS = { changeSettings: 100 } as const

/** Sets and unsets settings, all or none. It names its request, so a repeat does not undo later changes. */
export interface ChangeSettings {
  readonly type: 'changeSettings'
  readonly request: RequestKey
  readonly changes: readonly SettingChange[]
}

export function writeChangeSettings(into: Writer, { request, changes }: ChangeSettings): void {
  assert(request.byteLength === REQUEST_BYTES, 'a request key has 16 bytes')
  into.raw(request).uint32(changes.length)
  for (const change of changes) {
    writeSettingId(into, change).uint8(Number(change.value !== undefined))
    if (change.value !== undefined) into.uint64(change.value)
  }
}

export function readChangeSettings(body: Reader): ChangeSettings {
  const request = body.take(REQUEST_BYTES)
  const changes = readList(body, () => ({
    ...readSettingId(body),
    value: readChoice(body, BOOLEANS) ? body.uint64() : undefined,
  }))
  return { type: 'changeSettings', request, changes }
}

export function writeSettingId(into: Writer, { scope, name, key }: SettingId): Writer {
  return into.uint8(SETTING_SCOPES.indexOf(scope)).text16(name).text16(key)
}

export function readSettingId(from: Reader): SettingId {
  return { scope: readChoice(from, SETTING_SCOPES), name: from.text16(), key: from.text16() }
}
