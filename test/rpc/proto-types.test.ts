/** The types that are created from the generated definitions are those of the .proto files. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import protobuf from 'protobufjs8'
import { expect, test, vi } from 'vitest'
import { PROTO_FOLDER } from '../../src/rpc/proto-files.ts'
import { FEATURES, serviceNames, typeOf } from '../../src/rpc/proto-types.ts'
import { callsOf, codecOf } from '../../src/rpc/protos.ts'

const loaded = new protobuf.Root()
loaded.resolvePath = (_origin, target) => join(PROTO_FOLDER, target)
const files = readdirSync(PROTO_FOLDER, { recursive: true }).map(String)
loaded.loadSync(files.filter((file) => file.endsWith('.proto')))
const withFeatures = JSON.stringify(loaded, (key, value) => {
  if (key !== 'nested') return value
  const types = Object.entries(value as Record<string, protobuf.IType>)
  const featured = (type: protobuf.IType) => ({ ...type, options: { ...type.options, features: FEATURES } })
  return Object.fromEntries(types.map(([name, type]) => [name, type.fields ? featured(type) : type]))
})
const parsed = protobuf.Root.fromJSON(JSON.parse(withFeatures)).resolveAll()

test.each(serviceNames())('%s has the same calls and the same codecs as in its file', async (name) => {
  // Each service starts without types, as in a new process.
  vi.resetModules()
  const fresh = await import('../../src/rpc/proto-types.ts')
  const calls = parsed.lookupService(name).methodsArray
  expect(Object.keys(callsOf(name))).toEqual(calls.map((call) => call.name))
  for (const call of calls) {
    const { request = '', response = '' } = fresh.serviceOf(name)[call.name] ?? {}
    expect(callsOf(name)[call.name]).toMatchObject({
      requestStream: call.requestStream === true,
      responseStream: call.responseStream === true,
    })
    expect(typesOf([fresh.typeOf(request), fresh.typeOf(response)]).map(codecText)).toEqual(
      typesOf([call.resolvedRequestType, call.resolvedResponseType]).map(codecText),
    )
  }
})

test('a decoded message names the field of a oneof that is set', () => {
  const type = typeOf('apache.rocketmq.v2.TelemetryCommand')
  expect(type.toObject(type.fromObject({ settings: {} }))).toMatchObject({ command: 'settings' })
})

test('an unknown name is reported before the first message', () => {
  expect(() => codecOf('dledger.v1.Unknown')).toThrow('missing in the definition files')
  expect(() => callsOf('dledger.v1.Unknown')).toThrow('missing in the definition files')
})

/** The messages among `first`, and all that they refer to. */
function typesOf(first: readonly unknown[]): protobuf.Type[] {
  const types = new Set<protobuf.Type>()
  const add = (type: unknown): void => void (type instanceof protobuf.Type && types.add(type))
  first.forEach(add)
  for (const type of types) for (const field of type.fieldsArray) add(field.resolvedType)
  return [...types]
}

/** The code that protobufjs generates for a type. It reflects packing, presence and defaults. */
function codecText(type: protobuf.Type): string[] {
  const { encoder, decoder, converter } = protobuf
  const generators = [encoder, decoder, converter.fromObject, converter.toObject]
  return [type.fullName, ...generators.map((generate) => generate(type).toString())]
}
