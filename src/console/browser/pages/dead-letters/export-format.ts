/** Dead letters as CSV for spreadsheets, and as NDJSON, which keeps every value exactly. */
import { stringify } from 'csv-stringify/browser/esm/sync'
import type { Json } from '../../../server/api.ts'
import type { MessageDetail } from '../../../server/views/messages/body.ts'
import { decodeBase64, textOf } from '../messages/body-format.ts'

export type ExportFormat = 'csv' | 'ndjson'

const COLUMNS = [
  'messageId',
  'originalTopic',
  'brokerGroup',
  'queueId',
  'offset',
  'storedAt',
  'tag',
  'keys',
  'messageGroup',
  'liteTopic',
  'priority',
  'properties',
  'bodyEncoding',
  'body',
] as const
/** Excel reads a file as UTF-8 only if it starts with this. */
const BYTE_ORDER_MARK = '\uFEFF'
/** Some spreadsheets trim a cell before they evaluate it. The library checks only the first character. */
const INDENTED_FORMULA = /^\s+[=+\-@]/

type Exported = Readonly<Record<(typeof COLUMNS)[number], unknown>>

/** What a file starts with. */
export function exportHeader(format: ExportFormat): string {
  return format === 'csv' ? BYTE_ORDER_MARK + csvLine(COLUMNS) : ''
}

/** One record with its line ending. */
export function exportLine(format: ExportFormat, message: Json<MessageDetail>): string {
  const record = recordOf(message)
  if (format === 'ndjson') return `${JSON.stringify(record)}\n`
  const flat = { ...record, keys: message.keys.join(' '), properties: JSON.stringify(message.properties) }
  return csvLine(COLUMNS.map((column) => flat[column]))
}

function recordOf(message: Json<MessageDetail>): Exported {
  const { bytes, compression, isCompressed } = message.body
  const text = isCompressed ? undefined : textOf(decodeBase64(bytes))
  return {
    messageId: message.messageId,
    originalTopic: message.originalTopic ?? '',
    brokerGroup: message.brokerGroup ?? '',
    queueId: message.queueId,
    offset: message.queueOffset,
    storedAt: new Date(message.storedMs).toISOString(),
    tag: message.tag ?? '',
    keys: message.keys,
    messageGroup: message.messageGroup ?? '',
    liteTopic: message.liteTopic ?? '',
    priority: message.priority ?? null,
    properties: message.properties,
    bodyEncoding: text !== undefined ? 'utf8' : isCompressed ? `${compression}+base64` : 'base64',
    body: text ?? bytes,
  }
}

/** A cell that could be a formula gets a leading apostrophe. */
function csvLine(cells: readonly unknown[]): string {
  return stringify([[...cells]], {
    quoted_string: true,
    escape_formulas: true,
    record_delimiter: 'windows',
    cast: { string: (text) => (INDENTED_FORMULA.test(text) ? `'${text}` : text) },
  })
}
