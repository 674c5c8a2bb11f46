/**
 * A header field as stored in HPACK tables and header lists. Each field is classified once, when it is created,
 * because most fields of a call come from a table.
 */
/** A field is a regular header, a pseudo-header, or forbidden by HTTP/2. */
export type FieldKind = 'regular' | 'method' | 'scheme' | 'authority' | 'path' | 'forbidden'

/** A name and a value, with one character per octet. */
export interface HeaderField {
  readonly name: string
  readonly value: string
  /** The kind by name alone, regardless of the value. */
  readonly nameKind: FieldKind
  readonly kind: FieldKind
}

/** The names that need special treatment. */
const NAMED: ReadonlyMap<string, FieldKind> = new Map<string, FieldKind>([
  [':method', 'method'],
  [':scheme', 'scheme'],
  [':authority', 'authority'],
  [':path', 'path'],
  ['connection', 'forbidden'],
  ['keep-alive', 'forbidden'],
  ['proxy-connection', 'forbidden'],
  ['transfer-encoding', 'forbidden'],
  ['upgrade', 'forbidden'],
])
/** A token in lower case (RFC 9110 section 5.1, RFC 9113 section 8.2). */
const NAME = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/
// oxlint-disable-next-line no-control-regex
const NO_VALUE = /[\0\r\n]/

/** A field's contribution to the size of a list or table (RFC 7541 section 4.1). */
export function sizeOf(field: HeaderField): number {
  return field.name.length + field.value.length + 32
}

export function headerField(name: string, value: string): HeaderField {
  return fieldOf(name, value, NAMED.get(name) ?? (NAME.test(name) ? 'regular' : 'forbidden'))
}

/** The same field with another value. The name is not validated again. */
export function withValue({ name, nameKind }: HeaderField, value: string): HeaderField {
  return fieldOf(name, value, nameKind)
}

function fieldOf(name: string, value: string, nameKind: FieldKind): HeaderField {
  const allowed = !NO_VALUE.test(value) && (name !== 'te' || value === 'trailers')
  return { name, value, nameKind, kind: allowed ? nameKind : 'forbidden' }
}

/** The fields of one header block, in the order of their arrival. */
export class HeaderList {
  static #count = 0
  /** Identifies the list to a cache without keeping its fields in memory. */
  readonly id = HeaderList.#count++
  readonly #fields: readonly HeaderField[]
  /** Whether the fields exceeded the limit. The list is then truncated at the limit. */
  readonly tooLarge: boolean
  /** The position of each name that `get` has looked up, or -1. Lists with the same layout share the map. */
  readonly #positions: Map<string, number>
  readonly #requestFault: string | undefined

  /** `previous` is the connection's last list. Clients send the same names in the same order in every call. */
  constructor(fields: readonly HeaderField[], tooLarge: boolean, previous?: HeaderList) {
    this.#fields = fields
    this.tooLarge = tooLarge
    this.#positions = previous !== undefined && previous.#hasNamesOf(fields) ? previous.#positions : new Map()
    this.#requestFault = this.#findRequestFault()
  }

  /** The value of the first field of that name. `name` is remembered, so it must not come from a client. */
  get(name: string): string | undefined {
    const position = this.#positions.get(name) ?? this.#locate(name)
    return position < 0 ? undefined : this.#fields[position]?.value
  }

  each(visit: (name: string, value: string) => void): void {
    for (const { name, value } of this.#fields) visit(name, value)
  }

  /** Whether the list holds exactly these field objects. */
  consistsOf(fields: readonly HeaderField[]): boolean {
    const own = this.#fields
    return fields.length === own.length && fields.every((field, i) => field === own[i])
  }

  /** Why these headers are not a valid request (RFC 9113 section 8.3.1); `undefined` if they are. */
  requestFault(): string | undefined {
    return this.#requestFault
  }

  #locate(name: string): number {
    const position = this.#fields.findIndex((field) => field.name === name)
    this.#positions.set(name, position)
    return position
  }

  #hasNamesOf(fields: readonly HeaderField[]): boolean {
    const own = this.#fields
    return (
      fields.length === own.length &&
      fields.every((field, i) => field === own[i] || field.name === own[i]?.name)
    )
  }

  #findRequestFault(): string | undefined {
    let method = 0
    let scheme = 0
    let path = 0
    let authority = 0
    let regular = false
    for (const { kind, value } of this.#fields) {
      if (kind === 'regular') {
        regular = true
        continue
      }
      if (kind === 'forbidden') return 'a header that HTTP/2 forbids'
      if (regular) return 'a pseudo-header behind others'
      if (kind === 'method') method++
      else if (kind === 'scheme') scheme++
      else if (kind === 'authority') authority++
      else if (value === '') return 'an empty path'
      else path++
    }
    const complete = method === 1 && scheme === 1 && path === 1 && authority <= 1
    return complete || this.tooLarge ? undefined : 'pseudo-headers are missing or doubled'
  }

  /** Whether these fields are valid as trailers. */
  get areTrailers(): boolean {
    return this.#fields.every(({ kind }) => kind === 'regular')
  }
}
