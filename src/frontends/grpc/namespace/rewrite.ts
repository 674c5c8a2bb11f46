/** Finds the namespace of an encoded request, and removes it from the names in a response. Pure. */
import { utf8, utf8Text } from '../../../base/bytes.ts'
import { WireWriter } from '../../../base/encoding/wire-writer.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../../base/encoding/wire.ts'
import {
  type NameField,
  type NameLayout,
  readResource,
  Rewriter,
  type StatedName,
} from '../../../messaging/namespace/name-rewriter.ts'
import { unqualify } from '../../../base/text/namespaced-names.ts'
import { statusIn } from '../../../messaging/status.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { statusBytes } from '../status-reply.ts'

/** The first namespace that a resource of the request states, or ''. The handler reports malformed requests. */
export function statedNamespace(request: Uint8Array, layout: NameLayout): string {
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
  layout: NameLayout,
  visit: (kind: 'topic' | 'group', resource: StatedName) => void,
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

/** The response with the names that a client of the namespace uses. Other names stay as they are. */
export function restoreResponse(response: Uint8Array, layout: NameLayout, namespace: string): Uint8Array {
  return new Rewriter(Number.POSITIVE_INFINITY, (field, value) => {
    if (field === 'status') return explainStatus(value, namespace)
    const name = unqualify(namespace, field === 'topicName' ? utf8Text(value) : readResource(value).name)
    if (name === undefined) return undefined
    if (field === 'topicName') return utf8(name)
    return new WireWriter(value.byteLength + 16).text(1, namespace).text(2, name).view()
  }).rewrite(response, layout)
}

/** Decodes no string unless it finds a namespace: every request without the header passes through here. */
function firstNamespace(bytes: Uint8Array, start: number, end: number, field: NameField): string {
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

function explainStatus(status: Uint8Array, namespace: string): Uint8Array {
  const reader = new WireReader(status)
  let code = 0
  while (reader.next()) {
    if (reader.field === 1) code = reader.low
    else if (reader.field === 2 && code !== Code.OK) {
      const message = utf8Text(status.subarray(reader.valueStart, reader.valueEnd))
      return statusBytes(statusIn(namespace, { code, message }))
    }
  }
  return status
}
