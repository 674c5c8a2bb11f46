/** Pages work with the display names of topics and consumer groups. Requests and responses are converted here. */
import { displayName, storedName, withDisplayNames } from '../../../base/text/display-names.ts'

const NAME_FIELD = /^(?:topics?|groups?|consumerGroup|originalTopic|closedTopic|from|to)$/
const SENTENCE_FIELD = /^(?:warnings|error|reason|suspension)$/
/** In these calls, the field `name` is that of a topic or a consumer group. */
const CATALOG_PATH = /^(?:rpc\/dledger\.v1\.Admin\/|view\/(?:topic|group))/
/** These calls carry no data of clients, and their `group` is a broker group. */
const STATUS_PATH = /^(?:rpc\/dledger\.v1\.(?:Monitor|Members|Cluster)\/|view\/cluster-)/
/** Programs read the exported file. */
const EXPORT_PATH = 'view/dead-letter-export'

type Convert = (text: string, field: string, owner: object) => string

export function storedRequest(path: string, request: unknown): unknown {
  if (STATUS_PATH.test(path)) return request
  return mapText(request, (text, field, owner) => (isName(path, field, owner) ? storedName(text) : text))
}

export function displayedResponse(path: string, response: unknown): unknown {
  if (path === EXPORT_PATH) return response
  return mapText(response, (text, field, owner) => {
    if (STATUS_PATH.test(path) || SENTENCE_FIELD.test(field)) return withDisplayNames(text)
    return isName(path, field, owner) ? displayName(text) : text
  })
}

function isName(path: string, field: string, owner: object): boolean {
  if (field !== 'name') return NAME_FIELD.test(field)
  return CATALOG_PATH.test(path) || Reflect.get(owner, 'scope') === 'topic'
}

/** Skips the properties of a message, whose keys its producer has chosen. */
function mapText(value: unknown, convert: Convert, field = '', owner: object = {}): unknown {
  if (typeof value === 'string') return convert(value, field, owner)
  if (typeof value !== 'object' || value === null || /properties$/i.test(field)) return value
  if (Array.isArray(value)) return value.map((item) => mapText(item, convert, field, owner))
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, mapText(item, convert, key, value)]),
  )
}
