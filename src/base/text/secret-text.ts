/** Recognizes secrets in text that an error or a plan is about to print. Pure. */

const HIDDEN = '(hidden)'
/** The rest of a line is hidden without a search, because `SECRET_STARTS` can take quadratic time. */
const SEARCHED_LENGTH_MAX = 4_096

/** PEM text, also in base64, and the content of a credentials file. */
export const SECRET_TEXT = /-----BEGIN|LS0tLS1CRUdJT|secretKey[\\"']*\s*:/

/** A password may contain slashes, as the secret keys of S3 do. Digits before the first slash are a port. */
const URL_PASSWORD = /(\/\/[^\s:/]*:)(?!\d+[/,;])\S{1,1024}@/g
const PRIVATE_KEY = /(-----BEGIN [A-Z ]*PRIVATE KEY-----).*?(?=-----END|$)/gs
const SECRET_NAME = String.raw`(?:secret|pass(?:word|wd|phrase)?|token|authorization|(?:secret|access|api|private|_)[_-]?key)`
/** What follows a match on its line may be a secret. */
const SECRET_STARTS = [
  // The exceptions are the variables of the generated units.
  /\bEnvironment\s*=(?!(?:DLEDGER_(?:ENDPOINTS|PROFILE|CA|RESULT_FILE)|KEEP|TARGET|MALLOC_\w+)=[^\s\\]*$)\s*(?:["']?\w+=)?/,
  /\bSetCredential\w*\s*=/,
  // The arguments of another program can hold a secret in any form.
  /\bExec[A-Z]\w*\s*=\s*(?!.*\bdledger(?:-cli)?(?:\.cjs)? )\S+ /,
  new RegExp(String.raw`${SECRET_NAME}["']?\s*[:=]\s*|--[\w-]{0,40}${SECRET_NAME} `, 'i'),
  /(?=LS0tLS1CRUdJT)/,
]

/** Hides the passwords of URLs, and private keys. The number of lines stays the same. */
export function withoutSecrets(text: string): string {
  return text
    .replaceAll(URL_PASSWORD, `$1${HIDDEN}@`)
    .replaceAll(PRIVATE_KEY, (key, head: string) => head + key.slice(head.length).replaceAll(/.+/g, HIDDEN))
}

/** An invalid address in quotes, without the credentials of `user:password@host`. */
export function quotedAddress(text: string): string {
  return JSON.stringify(text.replace(/^[^:]*:.*@/s, `${HIDDEN}@`))
}

/** Whether the JSON of a value has a key that names a secret, or an address with a password. */
export function holdsSecret(json: string): boolean {
  return (
    SECRET_TEXT.test(json) || new RegExp(String.raw`${SECRET_NAME}"?[:=]|:[^\s"]{1,1024}@`, 'i').test(json)
  )
}

/** The lines of a systemd unit or a YAML file as a plan may show them, one for each of `lines`. */
export function printableLines(lines: readonly string[]): string[] {
  // The line on which the current secret starts has this indentation. YAML continues a value with more.
  let secretIndent: number | undefined
  let isContinued = false
  return withoutSecrets(lines.join('\n'))
    .split('\n')
    .map((line) => {
      const indent = line.search(/\S/)
      if (indent < 0) return line
      const isInSecret = secretIndent !== undefined && (isContinued || indent > secretIndent)
      // systemd skips comments between continued lines.
      isContinued = line.trimEnd().endsWith('\\') || (isContinued && /^\s*[#;]/.test(line))
      if (isInSecret) return line.slice(0, indent) + HIDDEN
      const starts = SECRET_STARTS.flatMap((pattern) => {
        const match = pattern.exec(line.slice(0, SEARCHED_LENGTH_MAX))
        return match === null ? [] : match.index + match[0].length
      })
      if (line.length > SEARCHED_LENGTH_MAX) starts.push(SEARCHED_LENGTH_MAX)
      secretIndent = starts.length === 0 ? undefined : indent
      return starts.length === 0 ? line : line.slice(0, Math.min(...starts)) + HIDDEN
    })
}
