/** The command that changes settings, and the layouts that it shares with their rows. */
import { SETTING_SCOPES, type SettingChange, type SettingId } from '../../../base/attributes/settings.ts'
import { choice, type Layout, merged, optional, struct, TEXT, U64 } from '../../../base/encoding/layout.ts'
import type { RequestKey } from '../primitives.ts'

/** Sets and unsets settings, all or none. It names its request, so a repeat does not undo later changes. */
export interface ChangeSettings {
  readonly type: 'changeSettings'
  readonly request: RequestKey
  readonly changes: readonly SettingChange[]
}

export const SETTING_ID = struct<SettingId>({ scope: choice(SETTING_SCOPES), name: TEXT, key: TEXT })
export const SETTING_CHANGE: Layout<SettingChange> = merged(SETTING_ID, struct({ value: optional(U64) }))
