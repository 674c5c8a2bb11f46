/** A grpc-js client for the few calls and fields of etcd's v3 API that the benchmark uses. */
import { once } from 'node:events'
import { Client, credentials } from '@grpc/grpc-js'
import protobuf from 'protobufjs'
import { CALL_MS } from './system.ts'

// `leader_key` is a message in etcd. The client only returns it, so it stays encoded.
const { root } = protobuf.parse(`
  syntax = "proto3";
  message Empty {}
  message Put { string key = 1; string value = 2; }
  message Operation { Put put = 2; }
  message Transaction { repeated Operation success = 2; }
  message Header { uint64 member_id = 2; }
  message Status { Header header = 1; string version = 2; uint64 leader_id = 4; }
  message Grant { int64 seconds = 1; int64 id = 2; }
  message Renewal { int64 id = 1; }
  message Lease { int64 seconds = 3; }
  message Campaign { string name = 1; int64 lease_id = 2; }
  message Won { bytes leader_key = 2; }
  message Resignation { bytes leader_key = 1; }
`)

/** protobufjs decodes a 64-bit integer as an object. */
interface Int64 {
  toString(): string
}

interface Status {
  readonly header: { readonly memberId: Int64 }
  readonly version: string
  readonly leaderId: Int64
}

export interface Lease {
  readonly seconds: Int64
}

type Method<Response> = readonly [
  path: string,
  encode: (request: object) => Buffer,
  decode: (bytes: Buffer) => Response,
]

export const PUT = method('/etcdserverpb.KV/Put', 'Put', 'Empty')
export const TXN = method('/etcdserverpb.KV/Txn', 'Transaction', 'Empty')
export const STATUS = method<Status>('/etcdserverpb.Maintenance/Status', 'Empty', 'Status')
export const GRANT = method<Lease>('/etcdserverpb.Lease/LeaseGrant', 'Grant', 'Lease')
export const CAMPAIGN = method<object>('/v3electionpb.Election/Campaign', 'Campaign', 'Won')
export const RESIGN = method('/v3electionpb.Election/Resign', 'Resignation', 'Empty')
const KEEP_ALIVE = method<Lease>('/etcdserverpb.Lease/LeaseKeepAlive', 'Renewal', 'Lease')

/** One connection. */
export class EtcdClient {
  readonly #client: Client

  constructor(address: string) {
    this.#client = new Client(address, credentials.createInsecure(), {
      'grpc.enable_http_proxy': 0,
      'grpc.use_local_subchannel_pool': 1,
    })
  }

  call<Response>(called: Method<Response>, request: object): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        ...called,
        request,
        { deadline: Date.now() + CALL_MS },
        (error, response) => (response === undefined ? reject(error) : resolve(response)),
      )
    })
  }

  async renew(id: number): Promise<Lease> {
    const stream = this.#client.makeBidiStreamRequest(...KEEP_ALIVE, { deadline: Date.now() + CALL_MS })
    stream.end({ id })
    const [[lease]] = await Promise.all([once(stream, 'data'), once(stream, 'end')])
    return lease as Lease
  }

  close(): void {
    this.#client.close()
  }
}

function method<Response>(path: string, requestType: string, responseType: string): Method<Response> {
  const [requests, responses] = [root.lookupType(requestType), root.lookupType(responseType)]
  return [
    path,
    (request) => requests.encode(request).finish() as Buffer,
    (bytes) => responses.decode(bytes) as Response,
  ]
}
