/** The language and theme switches. */
import { Monitor, Moon, Sun } from 'lucide-preact'
import type { JSX } from 'preact'
import { chooseLanguage, chooseTheme, language, themeChoice } from '../core/preferences.ts'
import { Button } from '../kit/index.ts'
import { t } from './strings.ts'

const THEME_ICONS = { system: Monitor, light: Sun, dark: Moon }
const NEXT_THEME = { system: 'dark', dark: 'light', light: 'system' } as const

/** The language switch names the other language in that language. */
export function Switches(): JSX.Element {
  const choice = themeChoice.value
  const isEnglish = language.value === 'en'
  return (
    <>
      <Button variant="ghost" size="small" onClick={() => chooseLanguage(isEnglish ? 'zh' : 'en')}>
        <span lang={isEnglish ? 'zh-CN' : 'en'}>{isEnglish ? '中文' : 'English'}</span>
      </Button>
      <Button
        variant="ghost"
        icon={THEME_ICONS[choice]}
        label={t.theme(t[choice])}
        onClick={() => chooseTheme(NEXT_THEME[choice])}
      />
    </>
  )
}
