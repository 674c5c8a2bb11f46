/** Escapes the characters with which text could control a terminal or reorder what it displays. Pure. */

/** C0 except tab and line feed, DEL, C1, the line and paragraph separators, and the bidirectional controls. */
const CONTROLS = /[^\P{Cc}\t\n]|[\p{Bidi_Control}\u2028\u2029]/gu
/** What terminals and line readers take for the end of a line, apart from LF and CRLF. */
const OTHER_LINE_ENDS = /\r(?!\n)|[\v\f\u0085\u2028\u2029]/g

/** Writes each control character as `\uXXXX`. JSON remains valid and keeps its value. */
export function escapeControls(text: string): string {
  return text.replaceAll(CONTROLS, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Escapes tabs and line ends, for a value that must stay on its line. */
export function escapeLineBreaks(text: string): string {
  return text.replaceAll('\n', '\\n').replaceAll('\t', '\\t').replaceAll(OTHER_LINE_ENDS, escapeControls)
}

/** Indents all lines of a body but the first, so that none of them passes for the next record. */
export function indentFurtherLines(body: string): string {
  return body.replaceAll(OTHER_LINE_ENDS, escapeControls).replaceAll(/\n(?!$)/g, '\n  ')
}
