/** The process of a member that `dev` has forked. It runs as `broker` does, and takes orders over the IPC channel. */
import { Command } from 'commander'
import { messageOf } from '../../base/errors.ts'
import { MEMBER_ENTRY, type OrderMessage } from '../../ops/dev/dev-server.ts'
import { prepareBroker } from '../server/broker-command.ts'
import { runServer, tellParent } from '../server/server-process.ts'
import { DevMember } from './dev-member.ts'

export function memberProgram(): Command {
  const program = new Command()
  program.command(MEMBER_ENTRY).requiredOption('-c, --config <FILE>').action(runMember)
  return program
}

async function runMember(options: { readonly config: string }): Promise<void> {
  const member = new DevMember()
  const obey = async ({ id, orders }: OrderMessage): Promise<void> => {
    const error = await Promise.all(orders.map((order) => member.obey(order))).then(
      () => undefined,
      messageOf,
    )
    process.send?.({ type: 'reply', id, error }, () => {})
  }
  const server = await prepareBroker(options, {
    env: process.env,
    tell: tellParent,
    startMember: member.start,
  })
  await new Promise((resolve) => process.on('message', (message: OrderMessage) => resolve(obey(message))))
  // `runServer` would miss a channel that closed while this process was loading.
  if (process.connected) await runServer(server.log, server.reloader, server.start)
}
