/** Renders the bytes of a body as text, JSON or hexadecimal. */

const HEX_LINE_BYTES = 16
/** Deeper levels are not indented further, which keeps the output linear in the input. */
const INDENT_LEVELS_MAX = 24
const JSON_WHITESPACE = ' \t\r\n'

export function decodeBase64(base64: string): Uint8Array<ArrayBuffer> {
  const binary = atob(base64)
  const bytes = new Uint8Array(binary.length)
  for (let index = 0; index < binary.length; index++) bytes[index] = binary.charCodeAt(index)
  return bytes
}

/** The text of a body, with its byte order mark if it has one; `undefined` unless it is UTF-8 without NUL. */
export function textOf(bytes: Uint8Array): string | undefined {
  if (bytes.includes(0)) return undefined
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

/**
 * Indents a JSON object or array; `undefined` for other text. Only whitespace changes: parsing and printing would round
 * large integers, drop duplicate keys and reorder numeric keys.
 */
export function indentJson(text: string): string | undefined {
  if (!isJsonContainer(text)) return undefined
  let output = ''
  let depth = 0
  let wasOpened = false
  const newline = (): string => `\n${'  '.repeat(Math.min(depth, INDENT_LEVELS_MAX))}`
  for (let index = 0; index < text.length; index++) {
    const character = text.charAt(index)
    if (JSON_WHITESPACE.includes(character)) continue
    const closes = character === '}' || character === ']'
    if (closes) depth--
    // An empty object or array stays on one line.
    if (wasOpened !== closes) output += newline()
    wasOpened = character === '{' || character === '['
    if (wasOpened) depth++
    if (character === '"') {
      const last = closingQuote(text, index)
      output += text.slice(index, last + 1)
      index = last
    } else if (character === ',') output += `,${newline()}`
    else output += character === ':' ? ': ' : character
  }
  return output
}

/** The bytes `[start, end)` in lines of an offset, 16 bytes and their printable ASCII characters. */
export function hexDump(bytes: Uint8Array, start: number, end: number): string {
  const lines: string[] = []
  for (let offset = start; offset < Math.min(end, bytes.length); offset += HEX_LINE_BYTES) {
    const line = [...bytes.subarray(offset, Math.min(end, offset + HEX_LINE_BYTES))]
    const digits = line.map((byte) => byte.toString(16).padStart(2, '0')).join(' ')
    const ascii = String.fromCharCode(...line.map((byte) => (byte >= 0x20 && byte < 0x7f ? byte : 0x2e)))
    lines.push(`${offset.toString(16).padStart(8, '0')}  ${digits.padEnd(3 * HEX_LINE_BYTES)} ${ascii}`)
  }
  return lines.join('\n')
}

/** `text.slice(start, end)`, with a cut inside a surrogate pair moved behind the pair. */
export function sliceText(text: string, start: number, end: number): string {
  const cut = (index: number): number => ((text.charCodeAt(index) & 0xfc00) === 0xdc00 ? index + 1 : index)
  return text.slice(cut(start), cut(end))
}

function isJsonContainer(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

function closingQuote(text: string, opening: number): number {
  let index = opening + 1
  while (text[index] !== '"') index += text[index] === '\\' ? 2 : 1
  return index
}
