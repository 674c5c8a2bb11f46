/** What the URL and the headers of a request decide, before its body is read. */
import { HTTP_CLIENT_ID } from '../../base/access/client-id.ts'
import { storedName } from '../../base/text/display-names.ts'
import { statusOf } from '../../messaging/status.ts'
import type { HttpRequest } from '../../rpc/service.ts'
import { errorOfStatus, HttpError } from './errors.ts'
import { percentDecoded } from './input.ts'
import { METHODS, OPENAPI_PATH, type Route, routeOf } from './routes.ts'
import type { ServiceCalls } from './service-calls.ts'

/** A refusal by access control, which counts in the metrics of the route's method. */
export class AccessDenied extends HttpError {}

export function screen(request: HttpRequest, service: ServiceCalls): HttpError | undefined {
  try {
    const route = checkedRoute(request)
    if (route === undefined) return undefined
    const caller = service.callerOf(request.context, HTTP_CLIENT_ID, 0)
    service.messaging.screen(METHODS[route.action], caller, route.topic, route.group || undefined)
    return undefined
  } catch (thrown) {
    if (thrown instanceof HttpError) return thrown
    const error = errorOfStatus(statusOf(thrown))
    return error.status === 403 ? new AccessDenied(error.status, error.code, error.message) : error
  }
}

/** The route with stored names, or `undefined` for the OpenAPI file. Throws `HttpError`. */
export function checkedRoute(request: HttpRequest): Route | undefined {
  const { method, target } = request
  refuseWebPage(request)
  const route = routeOf(target)
  if (route === undefined && target !== OPENAPI_PATH) {
    throw new HttpError(404, 'NOT_FOUND', `there is no such path; GET ${OPENAPI_PATH} describes the API`)
  }
  if (!methodsOf(target).includes(method)) {
    throw new HttpError(405, 'METHOD_NOT_ALLOWED', `this path takes only ${methodsOf(target).join(' or ')}`)
  }
  if (route === undefined) return undefined
  const { action, topic, group, query } = route
  return { action, topic: storedName(percentDecoded(topic)), group: storedName(percentDecoded(group)), query }
}

/** Without access control, any web page could otherwise post to a port that its visitor can reach. */
export function refuseWebPage({ context }: HttpRequest): void {
  if (context.metadata('origin') === undefined) return
  throw new HttpError(403, 'FORBIDDEN', 'requests from web pages (with an Origin header) are refused')
}

/** A receive changes state, and proxies repeat and prefetch a GET. */
export function methodsOf(target: string): string[] {
  return target === OPENAPI_PATH ? ['GET', 'HEAD'] : ['POST']
}
