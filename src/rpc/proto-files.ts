/** Reads the package's .proto files, which only server reflection needs. */
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import type * as protoLoader from '@grpc/proto-loader'
import { broken } from '../base/assert.ts'

/** The directory of the .proto files. The relative path is the same from `src/rpc` and from the bundles in `dist/cli`. */
export const PROTO_FOLDER = fileURLToPath(new URL('../../proto', import.meta.url))

/** The files that define the services of each package. */
const FILES: Readonly<Record<string, readonly string[]>> = {
  'apache.rocketmq.v2.': ['apache/rocketmq/v2/service.proto', 'apache/rocketmq/v2/admin.proto'],
  'dledger.v1.': [
    'dledger/v1/namesrv.proto',
    'dledger/v1/calls.proto',
    'dledger/v1/admin.proto',
    'dledger/v1/ledger.proto',
    'dledger/v1/members.proto',
    'dledger/v1/query.proto',
    'dledger/v1/quotas.proto',
    'dledger/v1/snapshots.proto',
    'dledger/v1/clients.proto',
    'dledger/v1/storage.proto',
    'dledger/v1/transactions.proto',
    'dledger/v1/access.proto',
    'dledger/v1/settings.proto',
    'dledger/v1/cluster.proto',
    'dledger/v1/monitor.proto',
    'dledger/v1/mqtt.proto',
    'dledger/v1/amqp.proto',
  ],
  'grpc.health.v1.': ['grpc/health/v1/health.proto'],
  'grpc.reflection.v1.': ['grpc/reflection/v1/reflection.proto'],
  'grpc.reflection.v1alpha.': ['grpc/reflection/v1alpha/reflection.proto'],
}

/**
 * The files that a service needs, each a serialized google.protobuf.FileDescriptorProto with the original field names.
 * The loader produces one for each package and omits their dependency lists. It is loaded only here, because its
 * descriptors take more memory than the types that they describe.
 */
export function descriptorsOf(serviceName: string): readonly Uint8Array[] {
  const { loadSync } = createRequire(import.meta.url)('@grpc/proto-loader') as typeof protoLoader
  const definitions = loadSync([...(FILES[prefixOf(serviceName)] ?? [])], {
    includeDirs: [PROTO_FOLDER],
    keepCase: true,
  })
  for (const definition of Object.values(definitions)) {
    const { fileDescriptorProtos } = definition
    if (Array.isArray(fileDescriptorProtos)) return fileDescriptorProtos
  }
  return broken('the service has message definitions', { serviceName })
}

function prefixOf(name: string): string {
  const prefix = Object.keys(FILES).find((known) => name.startsWith(known))
  return prefix ?? broken('the name is missing in the definition files', { name })
}
