/** The production pulls and pops of a simulated member, with their forwarding, but without sockets. */
import { broken } from '../../../../src/base/assert.ts'
import { NEVER_ABORTED } from '../../../../src/base/signal.ts'
import type { Core } from '../../../../src/core/core.ts'
import { type Command, commandOf, type Request } from '../../../../src/frontends/classic/codec/command.ts'
import { popHandler } from '../../../../src/frontends/classic/consumer/pop.ts'
import { pullHandlers } from '../../../../src/frontends/classic/consumer/pull.ts'
import { HandlerTable } from '../../../../src/frontends/classic/server/handler-table.ts'
import { type RequestSource, ServiceCall } from '../../../../src/frontends/classic/server/service-call.ts'
import { addressBytes } from '../../../../src/messaging/classic/message/address.ts'
import { stub } from '../checks/status.ts'

export type ClassicRead = (request: Request) => Promise<Command>

/** Call it once for each process, also for one that only answers forwarded reads. */
export function classicReads(core: Core): ClassicRead {
  const { ownId, broker, messaging, clock } = core
  messaging.serveClassic(stub({ broker, storeAddress: () => addressBytes(`10.0.0.${ownId}`, 1) }))
  const context = { broker, messaging, cluster: 'c', brokerName: core.config.group }
  const handlers = new HandlerTable().add([...pullHandlers(context), popHandler(context)])
  const source: RequestSource = {
    connection: stub({ peer: { host: 'client', port: 1 }, listener: 'main' }),
    caller: undefined,
    signal: NEVER_ABORTED,
  }
  return async (request) => {
    const handler = handlers.service.get(request.code) ?? broken('a read is a pull or a pop')
    return commandOf(await new ServiceCall(handler, commandOf(request), source, clock.mono()).run(messaging))
  }
}
