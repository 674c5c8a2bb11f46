/** The language and the color theme. Each follows the browser until the user selects one, which the browser then stores. */
import { type Signal, signal } from '@preact/signals'

export type Language = 'en' | 'zh'
export type ThemeChoice = 'system' | 'light' | 'dark'

const IS_BROWSER = typeof document !== 'undefined'

export const language: Signal<Language> = signal(
  stored('language', ['en', 'zh']) ?? preferredLanguage(IS_BROWSER ? navigator.languages : []),
)
export const themeChoice: Signal<ThemeChoice> = signal(stored('theme', ['light', 'dark']) ?? 'system')

/** The theme in effect. Code that draws on a canvas reads it to redraw after a change. */
export const theme: Signal<'light' | 'dark'> = signal('light')

/** The first supported language among the browser's BCP 47 tags; English if there is none. */
export function preferredLanguage(tags: readonly string[]): Language {
  const primary = tags.map((tag) => tag.toLowerCase().split('-')[0])
  return primary.find((tag) => tag === 'en' || tag === 'zh') ?? 'en'
}

/** The BCP 47 tag of the current language. */
export function locale(): string {
  return language.value === 'zh' ? 'zh-CN' : 'en'
}

/** Selects a language and stores the choice. */
export function chooseLanguage(next: Language): void {
  language.value = next
  store('language', next)
}

/** Selects a theme and stores the choice. */
export function chooseTheme(next: ThemeChoice): void {
  themeChoice.value = next
  store('theme', next)
}

/** Keeps the `lang` and `data-theme` attributes of the document current. */
export function applyPreferences(): void {
  const root = document.documentElement
  const system = matchMedia('(prefers-color-scheme: dark)')
  const applyTheme = (): void => {
    const choice = themeChoice.peek()
    const next = choice === 'system' ? (system.matches ? 'dark' : 'light') : choice
    // The attribute changes first, so that readers of `theme` see the new CSS variables.
    root.dataset['theme'] = next
    theme.value = next
  }
  system.addEventListener('change', applyTheme)
  themeChoice.subscribe(applyTheme)
  language.subscribe(() => {
    root.lang = locale()
  })
}

function stored<const Value extends string>(key: string, values: readonly Value[]): Value | undefined {
  if (!IS_BROWSER) return undefined
  try {
    const text = localStorage.getItem(`dledger.${key}`)
    return values.find((value) => value === text)
  } catch {
    return undefined
  }
}

function store(key: string, value: string): void {
  try {
    localStorage.setItem(`dledger.${key}`, value)
  } catch {
    // The browser forbids storage: the choice lasts until the page is reloaded.
  }
}
