/** A name server as a process runs it: one port on `@grpc/grpc-js`, no data. */
import type { Server } from '@grpc/grpc-js'
import { ReflectionService } from '@grpc/reflection'
import { loadSync } from '@grpc/proto-loader'
import { HealthImplementation } from 'grpc-health-check'
import { type NamesrvConfig, splitEndpoint } from '../config/config.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { bindHost } from '../rpc/bind-address.ts'
import { grpcJsTransport } from '../rpc/grpc-js/transport.ts'
import { PROTO_FOLDER } from '../rpc/protos.ts'
import { type RpcServer, startRpcServer } from '../rpc/transport/server.ts'
import { nameService } from './service.ts'

/** What the process gives. */
export interface NameServerDependencies {
  readonly clock: Clock
  readonly logger: Logger
}

/** Listens and serves. Rejects with `BrokerError` CONFIG_INVALID when the address cannot be used. */
export async function startNameServer(
  config: Pick<NamesrvConfig, 'listen'>,
  dependencies: NameServerDependencies,
): Promise<RpcServer> {
  const place = splitEndpoint(config.listen)
  if (place === undefined) throw new BrokerError('CONFIG_INVALID', `"${config.listen}" is not host:port`)
  const statusPaths = new Set(['/dledger.v1.NameServer/DescribeCluster'])
  const methods = nameService(dependencies)
  const transport = grpcJsTransport(addStandardServices)
  const host = await bindHost(place.host, dependencies)
  const server = await startRpcServer({ ...place, host, ...dependencies, methods, statusPaths, transport })
  dependencies.logger.info({ listen: config.listen }, 'name server ready')
  return server
}

/** Adds health and reflection. A name server has nothing to recover, so it is healthy whenever it answers. */
function addStandardServices(server: Server): void {
  new HealthImplementation({ '': 'SERVING', 'dledger.v1.NameServer': 'SERVING' }).addToServer(server)
  // Not the library's health.proto: proto-loader misnames the entry type of its map, and grpcurl rejects that.
  const files = ['dledger/v1/namesrv.proto', 'grpc/health/v1/health.proto']
  const definitions = loadSync(files, { keepCase: true, includeDirs: [PROTO_FOLDER] })
  new ReflectionService(definitions, {
    services: ['dledger.v1.NameServer', 'grpc.health.v1.Health'],
  }).addToServer(server)
}
