/** Reads the format of `java.util.Properties`, in which RocketMQ's broker.conf is written. Pure. */

const ENTRY = /^((?:\\.|[^\\\s=:])*)\s*[=:]?\s*(.*)$/s
const ESCAPES = new Map([
  ['t', '\t'],
  ['n', '\n'],
  ['r', '\r'],
  ['f', '\f'],
])

/** Whether the text is a properties file. The content decides, because a YAML file may be named broker.conf too. */
export function isProperties(text: string): boolean {
  const lines = logicalLines(text)
  return /^[\w.-]+\s*=/.test(lines[0] ?? '') || lines.some((line) => /^dLegerPeers\s*[=:]/.test(line))
}

/** The values by key, without surrounding white space. Of a repeated key, the last value counts. */
export function parseProperties(text: string): Map<string, string> {
  return new Map(
    logicalLines(text).map((line) => {
      const [, key = '', value = ''] = ENTRY.exec(line) ?? []
      return [unescaped(key), unescaped(value).trim()]
    }),
  )
}

/** A value without the quotes around it. The format has no quoting, but people write it as in a shell script. */
export function unquoted(value: string): string {
  return /^(["'])((?:(?!\1).)*)\1$/s.exec(value)?.[2]?.trim() ?? value
}

/** Drops comments and blank lines, and joins a line that ends in a backslash with the next. */
function logicalLines(text: string): string[] {
  const lines: string[] = []
  let pending = ''
  for (const physical of text.split(/\r\n|\r|\n/)) {
    const line = physical.trimStart()
    if (pending === '' && /^(?:[#!]|$)/.test(line)) continue
    const continues = line.replaceAll('\\\\', '').endsWith('\\')
    pending += continues ? line.slice(0, -1) : line
    if (continues) continue
    lines.push(pending)
    pending = ''
  }
  return pending === '' ? lines : [...lines, pending]
}

function unescaped(text: string): string {
  return text.replace(/\\(u[0-9a-fA-F]{4}|.)/g, (_, escape: string) =>
    escape.length === 1
      ? (ESCAPES.get(escape) ?? escape)
      : String.fromCharCode(Number.parseInt(escape.slice(1), 16)),
  )
}
