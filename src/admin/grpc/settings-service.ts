/** `dledger.v1.Settings`: the gRPC binding of settings and quotas, and who may call it. */
import { type AccessRules, typedRules } from '../../auth/rule.ts'
import { settingName } from '../../base/attributes/setting-values.ts'
import { SETTINGS } from '../../base/attributes/settings.ts'
import type { MachineView } from '../../broker/machine/view.ts'
import type { EffectiveValue } from '../../config/effective-config.ts'
import type { ConfigEntry } from '../../rpc/generated/admin-types.ts'
import type { SettingsCalls } from '../../rpc/generated/settings-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { SettingsAdmin } from '../settings/settings-admin.ts'

/** The methods for the client port. */
export function settingsMethods(settings: SettingsAdmin): readonly Method[] {
  return typedService<SettingsCalls>('dledger.v1.Settings', {
    List: (_context, request) => settings.list(request),
    Preview: (_context, request) => settings.preview(request),
    Change: (_context, request) => settings.change(request),
  })
}

/** A change can delete the messages of every topic and lift any quota, and the answers name users and topics. */
export function settingsRules(): AccessRules {
  return typedRules<SettingsCalls>('dledger.v1.Settings', {
    List: { requires: 'superUser' },
    Preview: { requires: 'superUser' },
    Change: {
      requires: 'superUser',
      change: ({ changes }) =>
        changes.map((one) => `${settingName(one)}: ${one.value ?? 'unset'}`).join('; '),
    },
  })
}

/** A member's configuration, in which the keys that are set through the log have that value. */
export function withSettings(
  entries: readonly EffectiveValue[],
  view: Pick<MachineView, 'setting'>,
): ConfigEntry[] {
  return entries.map((entry) => {
    const set = view.setting('group', '', entry.key)
    if (set === undefined) return { ...entry, isSetOnline: false }
    const value = String(SETTINGS.get(entry.key)?.kind === 'flag' ? set !== 0 : set)
    return { ...entry, value, isDefault: false, needsRestart: false, isSetOnline: true }
  })
}
