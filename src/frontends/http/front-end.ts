/** The entry point of the HTTP API, which translates requests into calls of the guarded gRPC methods. */
import type { Core } from '../../core/core.ts'
import type { FrontEnd } from '../../core/front-end.ts'
import type { HttpService } from '../../rpc/service.ts'
import { grpcPathOf } from './routes.ts'
import { screen } from './screen.ts'
import { HttpWorkers } from './workers.ts'

export function restFrontEnd({
  clock,
  requests,
  ownId,
}: Pick<Core, 'clock' | 'requests' | 'ownId'>): FrontEnd {
  const workers = new HttpWorkers(ownId, clock)
  return {
    clients: workers,
    http: (methods, checkNames) => {
      let loaded: HttpService['handle'] | undefined
      const load: HttpService['handle'] = async (request, body) => {
        const { restHandler } = await import('./handler.ts')
        const { trackWorkers } = await import('./tracked-methods.ts')
        loaded ??= restHandler(trackWorkers(methods, workers), requests, clock)
        return loaded(request, body)
      }
      return {
        pathOf: grpcPathOf,
        screen: (request) => screen(request, checkNames),
        handle: (request, body) => (loaded ?? load)(request, body),
      }
    },
  }
}
