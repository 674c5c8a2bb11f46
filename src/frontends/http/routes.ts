/** The paths of the HTTP API, and the RocketMQ method under which each is admitted, audited and measured. */
import { MESSAGING_PATH } from '../../messaging/access.ts'

export const OPENAPI_PATH = '/v1/openapi.json'

export const METHODS = {
  messages: 'SendMessage',
  batch: 'SendMessage',
  receive: 'ReceiveMessage',
  ack: 'AckMessage',
  extend: 'ChangeInvisibleDuration',
} as const
const ROUTE =
  /^\/v1\/topics\/([^/?]+)\/(?:(messages|batch)|groups\/([^/?]+)\/(receive|ack|extend))(?:\?(.*))?$/

export type Action = keyof typeof METHODS

/** The parts of a request target. `routeOf` leaves them percent-encoded. */
export interface Route {
  readonly action: Action
  readonly topic: string
  readonly group: string
  readonly query: string
}

/** Caches the last route, because admission, screening and the handler each ask for it. */
let last: { readonly target: string; readonly route: Route | undefined } | undefined

export function routeOf(target: string): Route | undefined {
  if (last?.target !== target) last = { target, route: parseRoute(target) }
  return last.route
}

function parseRoute(target: string): Route | undefined {
  const [, topic, sending, group = '', consuming, query = ''] = ROUTE.exec(target) ?? []
  return topic === undefined ? undefined : { action: (sending ?? consuming) as Action, topic, group, query }
}

/** Empty for a target that calls no method. */
export function grpcPathOf(target: string): string {
  const route = routeOf(target)
  return route === undefined ? '' : MESSAGING_PATH + METHODS[route.action]
}

/** Messages that are claimed for a client that has gone would stay invisible, and lose an attempt. */
export function needsReader(target: string): boolean {
  return routeOf(target)?.action === 'receive'
}
