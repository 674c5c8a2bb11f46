/** Makes the invisible characters of users' text visible, so that a name cannot imitate another or reorder the page. */

/** Controls, formatting characters (bidirectional, zero-width), line and paragraph separators, and lone surrogates. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** Replaces each invisible character with an escape such as `\u202E`. With `isMultiline`, line feeds and tabs stay. */
export function visible(text: string, isMultiline = false): string {
  return text.replace(INVISIBLE, (character) => {
    if (isMultiline && (character === '\n' || character === '\t')) return character
    const hex = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
    return SHORT_ESCAPES[character] ?? (hex.length > 4 ? `\\u{${hex}}` : `\\u${hex}`)
  })
}

/** Whether any of `texts` contains `search`, ignoring case and the spaces around `search`. */
export function matches(search: string, ...texts: readonly string[]): boolean {
  const wanted = search.trim().toLowerCase()
  return texts.some((text) => text.toLowerCase().includes(wanted))
}
