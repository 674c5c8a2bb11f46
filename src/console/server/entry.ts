/**
 * The way into the console. It sets the security headers, turns away those who are not served, and loads the rest of
 * the console at the first request that it admits, so that a member whose console is unused does not pay for it.
 */
import type { RequestListener, ServerResponse } from 'node:http'
import { messageOf } from '../../base/errors.ts'
import type { ErrorBody } from './api.ts'
import { NOT_FOUND_TEXT, pathOf } from '../../health/endpoint/metrics-endpoint.ts'
import type { ConsoleApp } from './app.ts'
import { exposureRefusal, visitOf } from './exposure.ts'
import type { ConsoleOptions } from './options.ts'

const SECURITY_HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    "font-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; '),
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'cache-control': 'no-store',
}

export interface ConsoleEntry {
  readonly handle: RequestListener
  /** Ends all sessions. */
  close(): void
}

/** The handler for every request that is neither a scrape nor a probe. */
export function consoleEntry(options: ConsoleOptions): ConsoleEntry {
  let loading: Promise<ConsoleApp> | undefined
  let loaded: ConsoleApp | undefined
  return {
    handle(request, response) {
      for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.setHeader(name, value)
      const refusal = exposureRefusal(visitOf(request), options.policy())
      if (refusal !== undefined) return refuse(response, pathOf(request), refusal)
      loading ??= import('./app.ts').then(({ createApp }) => (loaded = createApp(options)))
      loading
        .then((app) => app.handle(request, response))
        .catch((error: unknown) => {
          options.logger.error({ error: messageOf(error) }, 'the console failed')
          response.destroy()
        })
    },
    close: () => loaded?.close(),
  }
}

function refuse(response: ServerResponse, path: string, message: string): void {
  const isApi = path.startsWith('/api/')
  response.statusCode = isApi || path === '/' ? 403 : 404
  response.setHeader('connection', 'close')
  response.setHeader('content-type', isApi ? 'application/json' : 'text/plain; charset=utf-8')
  const body: ErrorBody = { error: { code: 'FORBIDDEN', message, outcome: 'none' } }
  response.end(isApi ? JSON.stringify(body) : path === '/' ? `${message}\n` : NOT_FOUND_TEXT)
}
