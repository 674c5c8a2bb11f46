/**
 * Finds and replaces the names in an encoded request or response. Every other field, message bodies included, is
 * copied once and never decoded.
 *
 * Pure.
 */
import { utf8, utf8Text } from '../../../base/bytes.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../../base/encoding/wire.ts'
import { WireWriter } from '../../../base/encoding/wire-writer.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { statusBytes } from '../status-reply.ts'
import type { Field, Layout } from './layouts.ts'
import { checkNamespace, qualify, unqualify } from '../../../messaging/namespace/qualified-name.ts'

/** The most fields of one request that are or contain a name. It bounds how much rewriting can grow a request. */
export const NAME_FIELDS_MAX = 32_768

/** Errors about a name. The client knows the name without its namespace, so their messages state the namespace. */
const NAME_ERRORS: ReadonlySet<number> = new Set([
  Code.TOPIC_NOT_FOUND,
  Code.CONSUMER_GROUP_NOT_FOUND,
  Code.ILLEGAL_TOPIC,
  Code.ILLEGAL_CONSUMER_GROUP,
])

/** A decoded `Resource`. */
export interface Resource {
  readonly namespace: string
  readonly name: string
}

/** The first namespace that a resource of the request states, or ''. The handler reports malformed requests. */
export function statedNamespace(request: Uint8Array, layout: Layout): string {
  try {
    return firstNamespace(request, 0, request.byteLength, layout)
  } catch (error) {
    if (error instanceof WireError) return ''
    throw error
  }
}

/** Calls `visit` for each resource of a request, up to the first malformed field. */
export function forEachResource(
  request: Uint8Array,
  layout: Layout,
  visit: (kind: 'topic' | 'group', resource: Resource) => void,
): void {
  const reader = new WireReader(request)
  try {
    while (reader.next()) {
      const field = layout[reader.field]
      if (field === undefined || reader.wireType !== WIRE_BYTES) continue
      const value = request.subarray(reader.valueStart, reader.valueEnd)
      if (typeof field === 'object') forEachResource(value, field, visit)
      else if (field === 'topic' || field === 'group') visit(field, readResource(value))
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
}

/**
 * The request with qualified names and no `resource_namespace`, as a client without a namespace would send it. Throws
 * `Refusal` BAD_REQUEST for an illegal namespace, a resource of another namespace and a malformed request.
 */
export function qualifyRequest(request: Uint8Array, layout: Layout, namespace: string): Uint8Array {
  checkNamespace(namespace)
  const rewriter = new Rewriter(NAME_FIELDS_MAX, (field, value) => {
    if (field === 'status' || field === 'topicName') return value
    const resource = readResource(value)
    if (resource.namespace !== '' && resource.namespace !== namespace) {
      checkNamespace(resource.namespace)
      refuse(
        Code.BAD_REQUEST,
        `a call has one namespace, not both "${namespace}" and "${resource.namespace}"`,
      )
    }
    return new WireWriter(value.byteLength + namespace.length + 16)
      .text(2, qualify(namespace, resource.name))
      .view()
  })
  try {
    return rewriter.rewrite(request, layout)
  } catch (error) {
    if (error instanceof WireError) refuse(Code.BAD_REQUEST, `the request is malformed: ${error.message}`)
    throw error
  }
}

/** The response with the names that a client of the namespace uses. Other names stay as they are. */
export function restoreResponse(response: Uint8Array, layout: Layout, namespace: string): Uint8Array {
  return new Rewriter(Number.POSITIVE_INFINITY, (field, value) => {
    if (field === 'status') return explainStatus(value, namespace)
    const name = unqualify(namespace, field === 'topicName' ? utf8Text(value) : readResource(value).name)
    if (name === undefined) return undefined
    if (field === 'topicName') return utf8(name)
    return new WireWriter(value.byteLength + 16).text(1, namespace).text(2, name).view()
  }).rewrite(response, layout)
}

/** The new content of a field: `value` itself for no change, `undefined` for a name outside the namespace. */
type Replace = (field: Extract<Field, string>, value: Uint8Array) => Uint8Array | undefined

const NOTHING: Uint8Array = new Uint8Array(0)

/** Rewrites one message: gathers views of the unchanged ranges between the replaced fields, then joins them. */
class Rewriter {
  readonly #fieldsMax: number
  readonly #replace: Replace
  readonly #pieces: Uint8Array[] = []
  #fieldCount = 0
  #foreignCount = 0
  #isChanged = false

  constructor(fieldsMax: number, replace: Replace) {
    this.#fieldsMax = fieldsMax
    this.#replace = replace
  }

  rewrite(message: Uint8Array, layout: Layout): Uint8Array {
    // A subarray of a plain view is cheaper than one of a Buffer.
    const size = this.#message(new Uint8Array(message.buffer, message.byteOffset, message.byteLength), layout)
    if (!this.#isChanged) return message
    const joined = smallBytes(size)
    let at = 0
    for (const piece of this.#pieces) {
      joined.set(piece, at)
      at += piece.byteLength
    }
    return joined
  }

  /** Appends the pieces of a message and returns their size in bytes. */
  #message(bytes: Uint8Array, layout: Layout): number {
    const pieces = this.#pieces
    const reader = new WireReader(bytes)
    let copied = 0
    let size = 0
    while (reader.next()) {
      const field = layout[reader.field]
      if (field === undefined) continue
      if (reader.wireType !== WIRE_BYTES) throw new WireError('a field has the wrong wire type')
      if (++this.#fieldCount > this.#fieldsMax) {
        refuse(Code.BAD_REQUEST, `a request has at most ${this.#fieldsMax} fields that name a topic or group`)
      }
      if (reader.fieldStart > copied) pieces.push(bytes.subarray(copied, reader.fieldStart))
      size += reader.fieldStart - copied
      size += this.#field(reader.field, field, bytes.subarray(reader.valueStart, reader.valueEnd))
      copied = reader.valueEnd
    }
    if (copied < bytes.byteLength) pieces.push(bytes.subarray(copied))
    return size + bytes.byteLength - copied
  }

  #field(number: number, field: Field, value: Uint8Array): number {
    const headAt = this.#pieces.push(NOTHING) - 1
    const foreignBefore = this.#foreignCount
    const size = typeof field === 'object' ? this.#message(value, field) : this.#leaf(field, value)
    if (typeof field === 'object' && field.listed && this.#foreignCount > foreignBefore) {
      this.#pieces.length = headAt
      this.#isChanged = true
      return 0
    }
    const head = new WireWriter(16)
      .varint((number << 3) | WIRE_BYTES)
      .varint(size)
      .view()
    this.#pieces[headAt] = head
    return head.byteLength + size
  }

  #leaf(field: Extract<Field, string>, value: Uint8Array): number {
    const replaced = this.#replace(field, value)
    if (replaced === undefined) this.#foreignCount += 1
    else if (replaced !== value) this.#isChanged = true
    const piece = replaced ?? value
    this.#pieces.push(piece)
    return piece.byteLength
  }
}

/** Decodes no string unless it finds a namespace: every request without the header passes through here. */
function firstNamespace(bytes: Uint8Array, start: number, end: number, field: Field): string {
  const reader = new WireReader(bytes, start, end)
  while (reader.next()) {
    const { valueStart, valueEnd } = reader
    if (reader.wireType !== WIRE_BYTES || valueStart === valueEnd) continue
    if (typeof field === 'object') {
      const inner = field[reader.field]
      if (inner === undefined || inner === 'status' || inner === 'topicName') continue
      const found = firstNamespace(bytes, valueStart, valueEnd, inner)
      if (found !== '') return found
    } else if (reader.field === 1) return utf8Text(bytes.subarray(valueStart, valueEnd))
  }
  return ''
}

function readResource(bytes: Uint8Array): Resource {
  const reader = new WireReader(bytes)
  let namespace = ''
  let name = ''
  while (reader.next()) {
    if (reader.field > 2) continue
    if (reader.wireType !== WIRE_BYTES) throw new WireError('a field has the wrong wire type')
    const text = utf8Text(bytes.subarray(reader.valueStart, reader.valueEnd))
    if (reader.field === 1) namespace = text
    else name = text
  }
  return { namespace, name }
}

function explainStatus(status: Uint8Array, namespace: string): Uint8Array {
  const reader = new WireReader(status)
  let code = 0
  while (reader.next()) {
    if (reader.field === 1) code = reader.low
    else if (reader.field === 2 && NAME_ERRORS.has(code)) {
      const message = utf8Text(status.subarray(reader.valueStart, reader.valueEnd))
      return statusBytes({ code, message: `in namespace "${namespace}": ${message}` })
    }
  }
  return status
}
