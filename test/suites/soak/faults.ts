/** The seeded faults of a soak. None of them ends a lasting server. */
import type { Prng } from '../../../src/base/prng.ts'
import type { Run } from './run.ts'
import type { Server } from './server.ts'
import type { Site } from './site.ts'

export interface Fault {
  readonly name: string
  /** Resolves when every server runs again. */
  readonly inject: () => Promise<unknown>
}

/** Yields every kind of fault once, in a random order, and then starts over. */
export function* faultsOf(run: Run, site: Site, random: Prng): Generator<Fault, never> {
  for (;;) {
    const kinds = [
      'kill',
      'kill-leader',
      'restart',
      'pause',
      'pause-leader',
      'transfer',
      'kill-name-server',
    ] as const
    for (const left = new Set(kinds); left.size > 0;) {
      const kind = random.pick([...left])
      left.delete(kind)
      const { server, group, id } = random.pick(site.members.filter((member) => !member.server.isLasting))
      const leader = random.pick(site.lasting).server
      const nameServer = random.pick(site.nameServers.filter(({ isLasting }) => !isLasting))
      // The range includes outages that outlast the lease of MQTT and AMQP connections.
      const outageMs = 4_000 + random.below(10_000)
      const transfer = (): Promise<string> => site.cli(`member transfer ${id} --broker-group ${group}`)
      const kill = async (target: Server): Promise<void> => {
        await target.kill()
        await run.sleep(outageMs)
        target.start()
      }
      const faults: Record<typeof kind, [Server, Fault['inject']]> = {
        kill: [server, () => kill(server)],
        'kill-leader': [server, () => transfer().then(() => kill(server))],
        restart: [server, () => server.stop().then(() => server.start())],
        pause: [server, () => server.pause(outageMs)],
        'pause-leader': [leader, () => leader.pause(outageMs)],
        transfer: [server, transfer],
        'kill-name-server': [nameServer, () => kill(nameServer)],
      }
      const [target, inject] = faults[kind]
      yield { name: `${kind} ${target.name}`, inject }
    }
  }
}
