/** Routes the requests of the HTTP API, and encodes results and errors as JSON. */
import { credentialsOf } from '../../auth/credentials.ts'
import type { Clock } from '../../base/ports.ts'
import { metered } from '../../core/metered-methods.ts'
import type { RequestMeter } from '../../observe/request-meter.ts'
import type { HttpReply, HttpRequest, HttpService, Method } from '../../rpc/service.ts'
import { RequestRefused } from '../../rpc/transport/request-refused.ts'
import { acknowledge, extend, receive } from './consume.ts'
import { httpErrorOf } from './errors.ts'
import type { RestCall, RestResult } from './messaging.ts'
import { OPENAPI } from './openapi.ts'
import { type Action, grpcPathOf, routeOf, SERVICE_PATH } from './routes.ts'
import { AccessDenied, checkedRoute, methodsOf, refuseWebPage } from './screen.ts'
import { sendBatch, sendOne } from './send.ts'
import { RECEIVE_WEIGHT, StartGate } from './start-gate.ts'

const ACTIONS: Readonly<Record<Action, (call: RestCall) => Promise<RestResult>>> = {
  messages: sendOne,
  batch: sendBatch,
  receive,
  ack: acknowledge,
  extend,
}

export function restHandler(
  guarded: readonly Method[],
  meter: RequestMeter,
  clock: Clock,
): HttpService['handle'] {
  const messaging = guarded.filter(({ path }) => path.startsWith(SERVICE_PATH))
  const methods = new Map(metered(messaging, meter, clock, 'http').map((method) => [method.path, method]))
  const gate = new StartGate()
  return async (request, body) => {
    try {
      if (body instanceof Error) {
        countRefusal(methods.get(grpcPathOf(request.target)), body)
        // A challenge would make a browser ask for a password.
        refuseWebPage(request)
        throw body
      }
      await gate.wait(userOf(request), routeOf(request.target)?.action === 'receive' ? RECEIVE_WEIGHT : 1)
      return replyOf(request, 200, await run(methods, request, body, clock.wall()))
    } catch (thrown) {
      const error = httpErrorOf(thrown)
      return replyOf(request, error.status, { json: { error } })
    }
  }
}

/** With access control, the port has already verified these credentials. */
function userOf({ context }: HttpRequest): string {
  const credentials = credentialsOf(
    context.metadata('authorization'),
    context.metadata('x-mq-date-time'),
    context.isTls === true,
  )
  return 'accessKey' in credentials ? credentials.accessKey : ''
}

function run(
  methods: RestCall['methods'],
  request: HttpRequest,
  body: Buffer,
  nowMs: number,
): RestResult | Promise<RestResult> {
  const route = checkedRoute(request)
  if (route === undefined) return { json: OPENAPI }
  const { context, forEachHeader } = request
  const topic = { name: route.topic }
  const group = { name: route.group }
  return ACTIONS[route.action]({
    methods,
    context,
    forEachHeader,
    topic,
    group,
    query: route.query,
    body,
    nowMs,
  })
}

function countRefusal(method: Method | undefined, error: Error): void {
  if (method === undefined || !('notTaken' in method)) return
  if (error instanceof RequestRefused) method.notTaken?.(error.reason, error.message)
  // RocketMQ has one status for wrong credentials and for a missing permission.
  else if (error instanceof AccessDenied) method.notTaken?.('unauthenticated', error.message)
}

function replyOf({ method, target }: HttpRequest, status: number, { json, onLost }: RestResult): HttpReply {
  const body = Buffer.from(`${JSON.stringify(json)}\n`)
  const headers: Record<string, string> = {
    'content-type': 'application/json',
    'content-length': String(body.length),
  }
  if (status === 401) headers['www-authenticate'] = 'Basic realm="dledger", charset="UTF-8"'
  if (status === 405) headers['allow'] = methodsOf(target).join(', ')
  if (status === 429 || status === 503) headers['retry-after'] = '1'
  return { status, headers, body: method === 'HEAD' ? Buffer.alloc(0) : body, onLost }
}
