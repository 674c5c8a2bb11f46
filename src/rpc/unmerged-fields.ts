/** Makes the last value of a message field replace the earlier ones. */
import protobuf from 'protobufjs8/light.js'

/** The generated decoder. Its fifth parameter is the earlier value of the field, into which it would merge. */
type Decode = (reader: unknown, length: unknown, endTag: unknown, depth: unknown) => protobuf.ReflectedMessage

/**
 * The library merges the values. Rule: a request means the same to it, to the codecs that read bytes directly, and to
 * members of earlier releases, because one of them may check the permissions for a request that another serves.
 */
export function keepLastValues(type: protobuf.Type): void {
  for (const child of type.nestedArray) if (child instanceof protobuf.Type) keepLastValues(child)
  const setup = type.setup.bind(type)
  type.setup = () => {
    const decode = setup().decode.bind(type) as Decode
    const decodeAlone: Decode = (reader, length, endTag, depth) => decode(reader, length, endTag, depth)
    return Object.assign(type, { decode: decodeAlone })
  }
}
