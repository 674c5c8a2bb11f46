/** The methods of `dledger.v1.Settings`: settings and quotas that change online. */
import { settingName } from '../../base/attributes/setting-values.ts'
import { SETTINGS } from '../../base/attributes/settings.ts'
import type { MachineView } from '../../broker/api/state.ts'
import type { EffectiveValue } from '../../config/effective-config.ts'
import type { AdminService } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import type { ConfigEntry } from '../../rpc/generated/admin-types.ts'
import type { SettingsCalls } from '../../rpc/generated/settings-types.ts'
import { changeSettings, listSettings, previewSettings } from '../../cluster/fan-out/settings.ts'

/** Even the reads need a super user, because their answers name users and topics. */
const SUPER_USER = {
  requires: 'superUser',
  filter: null,
  limits: {},
  target: 'group',
  console: 'exposed',
} as const

export function settingsService({ admin }: Core): AdminService<SettingsCalls> {
  return {
    name: 'dledger.v1.Settings',
    methods: {
      List: {
        ...SUPER_USER,
        audit: null,
        merge: listSettings,
        run: (request) => admin.settings.list(request),
      },
      Preview: {
        ...SUPER_USER,
        audit: null,
        merge: previewSettings,
        run: (request) => admin.settings.preview(request),
      },
      Change: {
        ...SUPER_USER,
        note: 'A change can delete the messages of every topic and lift any quota.',
        audit: ({ changes }) =>
          changes.map((one) => `${settingName(one)}: ${one.value ?? 'unset'}`).join('; '),
        merge: changeSettings,
        run: (request) => admin.settings.change(request),
      },
    },
  }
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
