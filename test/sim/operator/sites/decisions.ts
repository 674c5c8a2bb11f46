/** Notes which cluster each consented failover has chosen. It reads no order from the cluster ids, which are under test. */
import type { Command, Outcome } from '../commands.ts'
import { memberDataIn, messagesIn } from '../messages.ts'
import { settle } from '../replication.ts'
import { answers, type Sites, Violation, type World } from '../world.ts'
import { hostsAt, moveTo } from './link.ts'

/** Calls `run` for the operator whose directory `command` names. Throws `Violation`. */
export async function runAtSite(
  world: World,
  { chosen }: Sites,
  command: Command,
  run: () => Promise<Outcome>,
): Promise<Outcome> {
  moveTo(world, command.directory)
  if (command.verb !== 'failover') return run()
  const present = hostsAt(world, command.flags.to ?? '').filter(answers)
  const knownIds = memberDataIn(world).map(({ clusterId }) => clusterId)
  const held = memberDataIn(
    world,
    present.map(({ name }) => name),
  ).map(({ group, log }) => ({ group, log }))
  const outcome = await run()
  for (const { group, clusterId } of memberDataIn(world))
    if (!knownIds.includes(clusterId)) chosen[group] = clusterId
  if (outcome.status !== 'done') return outcome
  for (const { data } of settle(world).filter(({ host }) => present.includes(host))) {
    chosen[data.group] = data.clusterId
    const [first = [], ...others] = held
      .filter(({ group }) => group === data.group)
      .map(({ log }) => messagesIn(log))
    const kept = messagesIn(data.log)
    if (first.some((message) => others.every((one) => one.includes(message)) && !kept.includes(message)))
      throw new Violation(`the failover drops a message of ${data.group} that all members of its site had`)
  }
  return outcome
}
