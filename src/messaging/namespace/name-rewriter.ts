/**
 * Finds and replaces the names in an encoded request or response. Every other field, message bodies included, is
 * copied once and never decoded.
 *
 * Pure.
 */
import { utf8Text } from '../../base/bytes.ts'
import { WireWriter } from '../../base/encoding/wire-writer.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../base/encoding/wire.ts'
import { smallBytes } from '../../base/memory/small-bytes.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { refuse } from '../refusal.ts'
import { qualify } from '../../base/text/namespaced-names.ts'
import { checkNamespace } from './qualified-name.ts'

/**
 * `topic` and `group` are `Resource` messages, `topicName` is a plain string, and `status` is a `Status`. A `listed`
 * message is an entry of a listing, which is omitted when it names something outside the caller's namespace.
 */
export type NameField = 'topic' | 'group' | 'topicName' | 'status' | NameLayout

/** The fields of one message that lead to a name. */
export interface NameLayout {
  readonly [field: number]: NameField
  readonly listed?: true
}

/** The most fields of one request that are or contain a name. It bounds how much rewriting can grow a request. */
export const NAME_FIELDS_MAX = 32_768

/** A decoded `Resource`. */
export interface StatedName {
  readonly namespace: string
  readonly name: string
}

/**
 * The request with qualified names and no `resource_namespace`, as a client without a namespace would send it. Throws
 * `Refusal` BAD_REQUEST for an illegal namespace, a resource of another namespace and a malformed request.
 */
export function qualifyRequest(request: Uint8Array, layout: NameLayout, namespace: string): Uint8Array {
  checkNamespace(namespace)
  const rewriter = new Rewriter(NAME_FIELDS_MAX, (field, value) => {
    if (field === 'status' || field === 'topicName') return value
    const resource = readResource(value)
    requireNamespace(resource, namespace)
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

/** Throws `Refusal` BAD_REQUEST if the resource states another namespace. */
export function requireNamespace(resource: StatedName, namespace: string): void {
  if (resource.namespace !== '' && resource.namespace !== namespace) {
    checkNamespace(resource.namespace)
    refuse(Code.BAD_REQUEST, `a call has one namespace, not both "${namespace}" and "${resource.namespace}"`)
  }
}

/** The new content of a field: `value` itself for no change, `undefined` for a name outside the namespace. */
type Replace = (field: Extract<NameField, string>, value: Uint8Array) => Uint8Array | undefined

const NOTHING: Uint8Array = new Uint8Array(0)

/** Rewrites one message: gathers views of the unchanged ranges between the replaced fields, then joins them. */
export class Rewriter {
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

  rewrite(message: Uint8Array, layout: NameLayout): Uint8Array {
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
  #message(bytes: Uint8Array, layout: NameLayout): number {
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

  #field(number: number, field: NameField, value: Uint8Array): number {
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

  #leaf(field: Extract<NameField, string>, value: Uint8Array): number {
    const replaced = this.#replace(field, value)
    if (replaced === undefined) this.#foreignCount += 1
    else if (replaced !== value) this.#isChanged = true
    const piece = replaced ?? value
    this.#pieces.push(piece)
    return piece.byteLength
  }
}

export function readResource(bytes: Uint8Array): StatedName {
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
