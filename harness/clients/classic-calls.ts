/** Single Remoting calls to a broker or a name server, either this project's or Apache RocketMQ's. */
import type { Command, Request } from '../../src/frontends/classic/codec/command.ts'
import { RequestCode } from '../../src/frontends/classic/codes.ts'
import { eventually } from '../wait.ts'
import { RemotingClient } from '../../src/frontends/classic/client.ts'

const CALL_MS_MAX = 10_000

/** Makes one call on a new connection. */
export async function call(address: string, request: Request): Promise<Command> {
  using client = await RemotingClient.connect(address)
  client.socket.setTimeout(CALL_MS_MAX, () => client.close())
  return await client.request(request)
}

/** Like `call`, but returns the body as text, and rejects unless the call succeeded. */
export async function query(address: string, request: Request): Promise<string> {
  const { code, remark, body } = await call(address, request)
  if (code !== 0) throw new Error(`${address} answered request ${request.code} with ${code}: ${remark}`)
  return Buffer.from(body).toString()
}

/** Waits until the name server has a route for the topic. */
export async function routed(nameServer: string, topic: string): Promise<void> {
  await eventually(() => query(nameServer, { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields: { topic } }))
}

/** The broker addresses that the name server lists, by broker id. */
export async function registeredBrokers(nameServer: string): Promise<Map<number, string>> {
  const text = await query(nameServer, { code: RequestCode.GET_BROKER_CLUSTER_INFO })
  // The ids may be bare numbers, which JSON does not allow.
  const pairs = [...text.matchAll(/"?(\d+)"?:"([\d.]+:\d+)"/g)]
  return new Map(pairs.map(([, id, address = '']) => [Number(id), address]))
}
