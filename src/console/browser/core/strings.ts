/** Translated text. A missing translation, or one with other parameters, is a type error. */
import { language } from './preferences.ts'

type Entry = string | ((...values: never[]) => string)
type Translated<Texts> = { readonly [Key in keyof Texts]: Texts[Key] extends string ? string : Texts[Key] }

/**
 * Returns an object whose properties are in the current language: `t.title`, `t.deleted(name)`. A component that reads
 * one renders again when the language changes, so read them while rendering, not in a module-level constant.
 */
export function strings<Texts extends Record<string, Entry>>(texts: {
  readonly en: Texts
  readonly zh: NoInfer<Translated<Texts>>
}): Translated<Texts> {
  const current = {}
  for (const key of Object.keys(texts.en)) {
    Object.defineProperty(current, key, { enumerable: true, get: () => texts[language.value][key] })
  }
  return current as Translated<Texts>
}
