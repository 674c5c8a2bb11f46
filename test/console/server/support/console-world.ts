/** A console on a loopback listener, in front of a few guarded methods and a directory of users in memory. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type IncomingHttpHeaders, type IncomingMessage, request as plainRequest } from 'node:http'
import { type RequestOptions, request as tlsRequest } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { adminService } from '../../../../src/frontends/admin/admin-service.ts'
import { guard } from '../../../../src/auth/guard.ts'
import { grpcService } from '../../../../src/core/admin-binding.ts'
import { consoleEntry } from '../../../../src/console/server/entry.ts'
import { startMetricsEndpoint } from '../../../../src/health/endpoint/metrics-endpoint.ts'
import { ByteBudget } from '../../../../src/rpc/limits/byte-budget.ts'
import { callsOf } from '../../../../src/rpc/protos.ts'
import type { CallContext, Method } from '../../../../src/rpc/service.ts'
import type { ServerTls } from '../../../../src/rpc/transport/port-gate.ts'
import { unaryMethod } from '../../../../src/rpc/typed-service.ts'
import { World } from '../../../auth/support/world.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'

export const SCRIPT = 'console.log("a script")\n'.repeat(100)

export interface Reply {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly bytes: Buffer
  readonly text: string
  readonly json: unknown
}

export interface Ask extends Omit<RequestOptions, 'headers'> {
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | object
  readonly isTls?: boolean
}

export class ConsoleWorld {
  readonly users: World
  readonly budget: ByteBudget
  readonly logger = new QuietLogger()
  /** The requests that passed access control. */
  readonly handled: object[] = []
  handle: (context: CallContext) => Promise<object> = async () => ({})
  unavailable: string | undefined
  tls: ServerTls | undefined
  port = 0

  private constructor(mode: 'off' | 'log' | 'enforce') {
    this.users = new World({ mode })
    this.budget = new ByteBudget(64 * 1024 * 1024, this.users.clock, this.logger)
    this.users.put('root', [], { type: 'Super' })
    this.users.put('reader', ['Get,List *'])
  }

  /** It is closed when the test ends. */
  static async start(mode: 'off' | 'log' | 'enforce'): Promise<ConsoleWorld> {
    const world = new ConsoleWorld(mode)
    const { control: access, clock } = world.users
    const filesDirectory = mkdtempSync(join(tmpdir(), 'dledger-page-'))
    mkdirSync(join(filesDirectory, 'assets'))
    writeFileSync(join(filesDirectory, 'index.html'), '<title>console</title>')
    writeFileSync(join(filesDirectory, 'assets', 'main-1.js'), SCRIPT)
    const links = { ownGroup: 'a', directory: { groups: new Map() } } as never
    const service = grpcService(adminService({} as never), world.#methods(), { links, access })
    const methods = guard(service.methods, service.rules, access)
    const entry = consoleEntry({
      policy: () => ({
        isEnforcing: access.mode === 'enforce',
        requiresTls: (world.tls?.mode ?? 'optional') !== 'optional',
        hosts: ['mq.example'],
      }),
      backend: () => world.unavailable ?? { methods, access, budget: world.budget },
      identity: { cluster: 'main', group: 'a', member: 1, version: '1.0.0' },
      filesDirectory,
      clock,
      logger: world.logger,
    })
    const extras = { console: entry.handle, tls: () => world.tls }
    const address = { host: '127.0.0.1', port: 0 }
    const listener = await startMetricsEndpoint(address, () => 'up 1\n', undefined, undefined, extras)
    world.port = listener.port
    onTestFinished(async () => {
      await listener.close()
      entry.close()
      rmSync(filesDirectory, { recursive: true })
    })
    return world
  }

  /** One request, on a connection of its own unless `agent` is given. */
  async ask(path: string, { body, isTls, headers, ...more }: Ask = {}): Promise<Reply> {
    const options = {
      host: '127.0.0.1',
      port: this.port,
      path,
      agent: false,
      method: body === undefined ? 'GET' : 'POST',
      headers: { 'x-dledger-console': '1', ...headers },
      ...more,
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = (isTls ? tlsRequest : plainRequest)(options, resolve).on('error', reject)
      request.end(typeof body === 'object' ? JSON.stringify(body) : body)
    })
    const bytes = await buffer(response)
    const text = bytes.toString()
    const isJson = response.headers['content-type']?.startsWith('application/json')
    return {
      status: response.statusCode ?? 0,
      headers: response.headers,
      bytes,
      text,
      json: isJson && JSON.parse(text),
    }
  }

  /** Calls a method of `dledger.v1.Admin`. */
  call(method: string, body: string | object, cookie = ''): Promise<Reply> {
    return this.ask(`/api/rpc/dledger.v1.Admin/${method}`, { body, headers: { cookie } })
  }

  trySignIn(accessKey: string, secretKey = `secret-of-${accessKey}`, more: Ask = {}): Promise<Reply> {
    return this.ask('/api/session', { body: { accessKey, secretKey }, ...more })
  }

  /** Returns the value of the `cookie` header. */
  async signIn(accessKey: string): Promise<string> {
    const { status, headers, text } = await this.trySignIn(accessKey)
    if (status !== 200) throw new Error(text)
    return headers['set-cookie']?.[0]?.split(';')[0] ?? ''
  }

  #methods(): Method[] {
    return Object.values(callsOf('dledger.v1.Admin')).map((call) =>
      unaryMethod(call, (context, request) => {
        this.handled.push(request)
        return this.handle(context)
      }),
    )
  }
}
