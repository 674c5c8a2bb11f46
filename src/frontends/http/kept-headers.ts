/** The headers of a raw send that become properties of its message. */
import { isUtf8 } from 'node:buffer'
import type { HttpRequest } from '../../rpc/service.ts'
import { badRequest } from './errors.ts'

/** Matches the names of headers with credentials. A signature is allowed: it proves only one body, and the consumer needs it. */
const CREDENTIAL =
  /auth(?!or(?!iz))|cookie|token|secret|passw|credential|jwt|(?:api|access|subscription|functions)[-_]?key/
const PLAIN_TEXT = /^[ -~]*$/

/** The content type, the attributes of a CloudEvent, and the `requested` names, all in lower case. Throws `HttpError`. */
export function keptHeaders(
  forEachHeader: HttpRequest['forEachHeader'],
  requested: readonly string[] = [],
): Record<string, string> {
  const credential = requested.find((name) => CREDENTIAL.test(name))
  if (credential !== undefined) {
    throw badRequest(`query.header: ${credential} may carry credentials, which are never stored`)
  }
  const kept: Record<string, string> = {}
  forEachHeader((name, value) => {
    if (name !== 'content-type' && !name.startsWith('ce-') && !requested.includes(name)) return
    kept[name] = Object.hasOwn(kept, name) ? `${kept[name]}, ${headerText(value)}` : headerText(value)
  })
  return kept
}

/** A header is UTF-8 or else Latin-1. It can contain a tab, which a property cannot. */
export function headerText(value: string): string {
  if (PLAIN_TEXT.test(value)) return value
  const bytes = Buffer.from(value, 'latin1')
  return (isUtf8(bytes) ? bytes.toString() : value).replaceAll(/\p{Cc}/gu, ' ')
}
