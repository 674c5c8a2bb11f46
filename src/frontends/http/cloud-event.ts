/** Reads a CloudEvent in the binary mode of the HTTP binding, in which `ce-*` headers carry the attributes. */

const PREFIX = 'ce-'
const QUOTED = /^"((?:[^"\\]|\\.)*)"$/
const CONTROL = /\p{Cc}/u

interface Content {
  readonly properties: Record<string, string>
  readonly body: Buffer
}

/**
 * Decodes the attributes among the kept headers. A message needs a body, so an event without data becomes the same event
 * in structured mode. A request without `ce-specversion` is not an event, and stays unchanged.
 */
export function decodeCloudEvent(headers: Record<string, string>, body: Buffer): Content {
  if (headers['ce-specversion'] === undefined) return { properties: headers, body }
  const properties = { ...headers }
  for (const [name, value] of Object.entries(headers))
    if (name.startsWith(PREFIX)) properties[name] = attributeOf(value)
  return body.length > 0 ? { properties, body } : structured(properties)
}

/** Follows section 3.1.3.2 of the binding, but refuses nothing, because not all senders encode their values. */
function attributeOf(value: string): string {
  const text = QUOTED.exec(value)?.[1]?.replaceAll(/\\(.)/g, '$1') ?? value
  try {
    const decoded = decodeURIComponent(text)
    return CONTROL.test(decoded) ? text : decoded
  } catch {
    return text
  }
}

function structured(properties: Record<string, string>): Content {
  // The names are sorted, so that a retry with reordered headers is deduplicated.
  const attributes = Object.keys(properties)
    .filter((name) => name.startsWith(PREFIX))
    .toSorted()
    .map((name) => [name.slice(PREFIX.length), properties[name]] as const)
  const event = { datacontenttype: properties['content-type'], ...Object.fromEntries(attributes) }
  return {
    properties: { ...properties, 'content-type': 'application/cloudevents+json' },
    body: Buffer.from(JSON.stringify(event)),
  }
}
