/** Merges and compares configurations, in the manner of a JSON merge patch (RFC 7386). */
import { isDeepStrictEqual } from 'node:util'
import { isMapping } from '../../config/config-keys.ts'
import type { Settings } from './host-set.ts'

/** Sections are merged, `null` removes a key, and any other value replaces the one in `base`. */
export function withSettings(base: Settings, settings: Settings): Settings {
  const merged = new Map(Object.entries(base))
  for (const [key, value] of Object.entries(settings)) {
    const old = merged.get(key)
    if (value === null) merged.delete(key)
    else merged.set(key, isSection(value) ? withSettings(isSection(old) ? old : {}, value) : value)
  }
  return Object.fromEntries(merged)
}

/** The settings that turn `base` into `wanted`. */
export function settingsBetween(base: Settings, wanted: Settings): Settings {
  return Object.fromEntries(
    Object.keys({ ...base, ...wanted })
      .filter((key) => !isDeepStrictEqual(base[key], wanted[key]))
      .map((key) => {
        const [from, to] = [base[key], wanted[key]]
        return [key, isSection(from) && isSection(to) ? settingsBetween(from, to) : (to ?? null)]
      }),
  )
}

export function isSection(value: unknown): value is Settings {
  return isMapping(value)
}
