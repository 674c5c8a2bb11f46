/** The routes of the console: its files, sessions, the gRPC gateway and the views. `api.ts` has the contract. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { getRequestListener, type HttpBindings } from '@hono/node-server'
import { type Context, Hono } from 'hono'
import { BrokerError } from '../../base/errors.ts'
import { joinEndpoint } from '../../config/config.ts'
import type { View } from './api.ts'
import { NOT_FOUND_TEXT } from '../../health/endpoint/metrics-endpoint.ts'
import { VIEWS } from './views/registry.ts'
import { exposureOf } from './allowed-calls.ts'
import { ApiError, apiErrorOf } from './api-error.ts'
import { crossSiteRefusal, exposureRefusal, type Visit, visitOf } from './exposure.ts'
import { parseWith, readJson, toJson } from './json.ts'
import {
  BODY_BYTES_MAX,
  REQUEST_MS_MAX,
  REQUESTS_MAX,
  REQUESTS_PER_USER_MAX,
  SEND_BYTES_MAX,
  SIGN_IN_BYTES_MAX,
} from './limits.ts'
import { LocalRpc } from './local-rpc.ts'
import type { ConsoleOptions } from './options.ts'
import type { Session } from './sessions.ts'
import { type SessionChange, SignInService } from './sign-in.ts'
import { StaticFiles } from './static-files.ts'
import { holdReply } from './unread-replies.ts'

interface Env {
  Bindings: HttpBindings
  Variables: { visit: Visit; signal: AbortSignal; deadlineMono: number }
}

export interface ConsoleApp {
  handle(request: IncomingMessage, response: ServerResponse): Promise<void>
  close(): void
}

/** The caller has checked that the request may be served at all. */
export function createApp(options: ConsoleOptions, views: readonly View[] = VIEWS): ConsoleApp {
  const signIn = new SignInService(options)
  const gateway = new Gateway(options, signIn)
  const files = new StaticFiles(options.filesDirectory)
  const app = new Hono<Env>()
  const changed = (c: Context<Env>, { info, setCookie }: SessionChange): Response =>
    c.json(info, 200, { 'set-cookie': setCookie })

  app.use('/api/*', (c, next) => admit(c, options, next))
  app.get('/api/session', (c) => c.json(signIn.describe(c.var.visit, signIn.sessionOf(c.var.visit))))
  app.post('/api/session', async (c) => {
    const body = await readJson(c.env.incoming, SIGN_IN_BYTES_MAX, c.var.signal)
    return changed(c, signIn.signIn(c.var.visit, body))
  })
  app.delete('/api/session', (c) => changed(c, signIn.signOut(c.var.visit)))
  app.post('/api/rpc/:service/:method', (c) => {
    const name = `${c.req.param('service')}/${c.req.param('method')}`
    const backend = options.backend()
    // Only an open member knows its methods. The gateway checks the session before it gives the reason.
    if (typeof backend === 'string')
      return gateway.run(c, SEND_BYTES_MAX, () => Promise.reject(new ApiError(503, 'CLOSED', backend)))
    const exposure = exposureOf(name, backend.methods)
    if (exposure === 'hidden') throw unknownRoute()
    return gateway.run(c, bodyBytesMax(exposure === 'sending'), (rpc, body) => rpc.callJson(name, body))
  })
  app.post('/api/view/:name{.+}', (c) => {
    const view = views.find(({ name }) => name === c.req.param('name'))
    if (view === undefined) throw unknownRoute()
    return gateway.run(c, bodyBytesMax(view.name === 'send'), (rpc, body) =>
      view.run(rpc, parseWith(view.request, body), c.var.signal),
    )
  })
  app.all('/api/*', () => {
    throw unknownRoute()
  })
  app.get('*', async (c) => (await files.respond(c.req.path, c.env.incoming.headers)) ?? c.notFound())
  app.notFound((c) => c.text(NOT_FOUND_TEXT, 404))
  app.onError((error, c) => failure(c, error))

  return {
    handle: getRequestListener(app.fetch, { overrideGlobalObjects: false }),
    close: () => signIn.close(),
  }
}

/** Refuses cross-site requests, and runs the others under a deadline. */
async function admit(
  c: Context<Env>,
  { policy, clock }: ConsoleOptions,
  next: () => Promise<void>,
): Promise<void> {
  const visit = visitOf(c.env.incoming)
  const refusal = crossSiteRefusal(visit, policy())
  if (refusal !== undefined) throw new ApiError(403, 'FORBIDDEN', refusal)
  const aborter = new AbortController()
  const abort = (code: 'TIMEOUT' | 'CANCELLED', message: string): void =>
    aborter.abort(new BrokerError(code, message, { outcome: 'unknown' }))
  const cancelTimer = clock.timer(REQUEST_MS_MAX, () =>
    abort('TIMEOUT', `no result within ${REQUEST_MS_MAX / 1_000} s`),
  )
  c.env.outgoing.once('close', () => abort('CANCELLED', 'the request has ended'))
  c.set('visit', visit)
  c.set('signal', aborter.signal)
  c.set('deadlineMono', clock.mono() + REQUEST_MS_MAX)
  try {
    await next()
  } finally {
    cancelTimer()
  }
}

/** Runs calls and views as the user of their session, a bounded number at a time. */
class Gateway {
  readonly #options: ConsoleOptions
  readonly #signIn: SignInService
  readonly #running = new Set<{ readonly user: string | undefined }>()

  constructor(options: ConsoleOptions, signIn: SignInService) {
    this.#options = options
    this.#signIn = signIn
  }

  async run(
    c: Context<Env>,
    bytesMax: number,
    work: (rpc: LocalRpc, body: unknown) => Promise<unknown>,
  ): Promise<Response> {
    const { visit, signal, deadlineMono } = c.var
    const { incoming } = c.env
    const slot = { user: this.#authenticate(visit)?.principal.name }
    this.#checkRoom(slot.user)
    this.#running.add(slot)
    try {
      const body = await readJson(incoming, bytesMax, signal)
      // A reload or a sign-out may have happened while the body arrived.
      const authorization = this.#authenticate(visit)?.authorization
      const backend = this.#options.backend()
      if (typeof backend === 'string') throw new ApiError(503, 'CLOSED', backend)
      const rpc = new LocalRpc(backend, {
        peer: joinEndpoint(visit.remoteAddress, incoming.socket.remotePort ?? 0),
        localAddress: joinEndpoint(visit.localAddress, incoming.socket.localPort ?? 0),
        deadlineMono,
        authorization,
        signal,
      })
      const reply = toJson(await work(rpc, body))
      holdReply(backend.budget, c.env.outgoing, Buffer.byteLength(reply))
      return c.body(reply, 200, { 'content-type': 'application/json' })
    } finally {
      this.#running.delete(slot)
    }
  }

  /** `undefined` if authentication is not enforced. */
  #authenticate(visit: Visit): Session | undefined {
    const policy = this.#options.policy()
    const refusal = exposureRefusal(visit, policy)
    if (refusal !== undefined) throw new ApiError(403, 'FORBIDDEN', refusal)
    if (!policy.isEnforcing) return undefined
    const session = this.#signIn.sessionOf(visit)
    if (session === undefined)
      throw new ApiError(401, 'UNAUTHENTICATED', 'sign in: there is no session, or it has ended')
    return session
  }

  #checkRoom(user: string | undefined): void {
    if (this.#running.size >= REQUESTS_MAX) {
      throw new ApiError(
        429,
        'BUSY',
        `the console is at its limit of ${REQUESTS_MAX} concurrent requests; retry`,
      )
    }
    if (
      user !== undefined &&
      [...this.#running].filter((slot) => slot.user === user).length >= REQUESTS_PER_USER_MAX
    ) {
      throw new ApiError(
        429,
        'BUSY',
        `this user is at the limit of ${REQUESTS_PER_USER_MAX} concurrent requests; retry`,
      )
    }
  }
}

function bodyBytesMax(hasMessage: boolean): number {
  return hasMessage ? SEND_BYTES_MAX : BODY_BYTES_MAX
}

function unknownRoute(): ApiError {
  return new ApiError(404, 'NOT_IMPLEMENTED', 'the console of this member has no such call or view')
}

function failure(c: Context<Env>, error: Error): Response {
  const { status, body } = apiErrorOf(error, c.req.path)
  return c.json(body, status)
}
