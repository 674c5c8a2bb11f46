/** Says which members or broker groups a result lacks. */
import type { JSX } from 'preact'
import { visible } from '../../kit/index.ts'
import { t } from './strings.ts'

const NAMES_SHOWN = 4

export function Missing({ names }: { readonly names: readonly string[] }): JSX.Element | null {
  if (names.length === 0) return null
  const shown =
    names.length > NAMES_SHOWN ? [...names.slice(0, NAMES_SHOWN), `+${names.length - NAMES_SHOWN}`] : names
  return <p class="overview-missing">{t.incomplete(visible(shown.join(', ')))}</p>
}
