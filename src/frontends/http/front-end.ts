/** The entry point of the HTTP API, which translates requests into calls of the guarded gRPC methods. */
import type { Core } from '../../core/core.ts'
import type { FrontEnd } from '../../core/front-end.ts'
import type { HttpService } from '../../rpc/service.ts'
import { grpcPathOf } from './routes.ts'
import { screen } from './screen.ts'

export function restFrontEnd({ clock, requests }: Pick<Core, 'clock' | 'requests'>): FrontEnd {
  return {
    clients: null,
    http: (methods, checkNames) => {
      let loaded: HttpService['handle'] | undefined
      const load: HttpService['handle'] = async (request, body) => {
        const { restHandler } = await import('./handler.ts')
        loaded ??= restHandler(methods, requests, clock)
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
