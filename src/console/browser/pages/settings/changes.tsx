/** The field of a setting, and the call that changes settings. */
import type { JSX } from 'preact'
import { parseSetting, updatesOf } from '../../../../base/attributes/setting-values.ts'
import { type SettingChange, type SettingId, SETTINGS } from '../../../../base/attributes/settings.ts'
import { messageOf } from '../../../../base/errors.ts'
import { common, language, newRequestId, rpc, SelectField, TextField, toast } from '../../kit/index.ts'
import { t } from './strings.ts'

type Key = Pick<SettingId, 'scope' | 'key'>

/** In the current language. */
export function labelOf(key: string): string {
  return SETTINGS.get(key)?.label[language.value] ?? key
}

/** Why a text is not a value of the key; `undefined` if it is one, or is empty. */
export function faultOf(id: Key, text: string): string | undefined {
  try {
    if (text.trim() !== '') parseSetting(id, text)
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}

/** Its value is text in the notation of the configuration file, such as `10GiB`. */
export function SettingField(props: {
  readonly id: Key
  readonly value: string
  readonly onChange: (text: string) => void
  readonly disabled?: boolean
}): JSX.Element {
  const { id, ...control } = props
  const definition = SETTINGS.get(id.key)
  const shared = { ...control, label: labelOf(id.key), hint: definition?.help[language.value] }
  if (definition?.kind !== 'flag')
    return <TextField {...shared} placeholder={t.noLimit} error={faultOf(id, props.value)} mono />
  const options = [
    { value: 'true', label: common.yes },
    { value: 'false', label: common.no },
  ]
  return <SelectField {...shared} options={options} />
}

/** Makes a change, and warns about members that have not applied it. */
export async function changeSettings(
  changes: readonly SettingChange[],
  acceptDataLoss = false,
): Promise<void> {
  const request = { changes: updatesOf(changes), acceptDataLoss, requestId: newRequestId() }
  const { unreachable, coverage } = await rpc('dledger.v1.Settings/Change', request)
  toast(t.changed)
  const warnings = [
    ...(unreachable.length > 0 ? [t.behind(unreachable.join(', '))] : []),
    ...(coverage?.warnings ?? []),
  ]
  if (warnings.length > 0) toast(warnings.join(' '), 'warn')
}
