/** Adds to a decoded message which field of each oneof is set. */
import protobuf from 'protobufjs8/light.js'

/**
 * Makes decoding store the name of the set field under the name of each declared oneof. The library's option `oneofs`
 * would also add `_name` beside every `optional` field, and those keys would reach JSON output.
 */
export function nameOneofs(parent: protobuf.Type): void {
  for (const child of parent.nestedArray) if (child instanceof protobuf.Type) nameOneofs(child)
  const oneofs = parent.oneofsArray.filter(({ name }) => !name.startsWith('_'))
  if (oneofs.length === 0) return
  const toObject = parent.setup().toObject.bind(parent)
  parent.toObject = (...args) => {
    const decoded = toObject(...args)
    for (const { name, oneof } of oneofs)
      for (const field of oneof) if (field in decoded) decoded[name] = field
    return decoded
  }
}
