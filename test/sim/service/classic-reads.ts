/** The production pulls and pops of a simulated member, with their forwarding, but without sockets. */
import type { Core } from '../../../src/core/core.ts'
import { type Command, commandOf, type Request } from '../../../src/frontends/classic/codec/command.ts'
import { ANSWER_MS } from '../../../src/frontends/classic/consumer/context.ts'
import { popHandler } from '../../../src/frontends/classic/consumer/pop.ts'
import { pullHandlers } from '../../../src/frontends/classic/consumer/pull.ts'
import { addressBytes } from '../../../src/frontends/classic/message/address.ts'
import { RunningCall } from '../../../src/frontends/classic/server/call.ts'
import { GroupRequests } from '../../../src/frontends/classic/server/group-requests.ts'
import { HandlerTable } from '../../../src/frontends/classic/server/handler-table.ts'
import { stub } from './status.ts'

export type ClassicRead = (request: Request) => Promise<Command>

export function classicReads(
  core: Pick<Core, 'ownId' | 'broker' | 'cluster' | 'calls' | 'deliveries' | 'overload' | 'clock'>,
): ClassicRead {
  const { ownId, overload, clock } = core
  const storeAddress = (): Uint8Array => addressBytes(`10.0.0.${ownId}`, 1)
  const context = { ...core, budget: overload.budget, cluster: 'c', brokerName: 'a', storeAddress }
  const handlers = new HandlerTable().add([...pullHandlers(stub(context)), popHandler(stub(context))])
  const group = new GroupRequests({ ...core, members: () => [], handlers, access: undefined })
  const client = {
    peer: { host: 'client', port: 1 },
    listener: 'main',
    caller: undefined,
    isConfined: false,
  } as const
  return async (request) => {
    const dueMono = clock.mono() + ANSWER_MS + 1000
    const call = new RunningCall({ ...client, requestKey: group.keys.next(), dueMono }, clock)
    return commandOf(await group.route(call, commandOf(request), client).finally(() => call.finish()))
  }
}
