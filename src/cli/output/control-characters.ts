/** Escapes the characters with which text could control a terminal or reorder what it displays. Pure. */

/** C0 except tab and line feed, DEL, C1, the line and paragraph separators, and the bidirectional controls. */
const CONTROLS = /[^\P{Cc}\t\n]|[\p{Bidi_Control}\u2028\u2029]/gu

/** Writes each control character as `\uXXXX`. JSON remains valid and keeps its value. */
export function escapeControls(text: string): string {
  return text.replaceAll(CONTROLS, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Escapes tabs and line feeds, for a value that must stay in its table cell. */
export function escapeLineBreaks(text: string): string {
  return text.replaceAll('\n', '\\n').replaceAll('\t', '\\t')
}
