/** Network faults, mostly injected with the scripts that can also be run by hand, and client and name server faults. */
import { connect, type Socket } from 'node:net'
import { sleep } from '../../harness/wait.ts'
import { splitEndpoint } from '../../src/config/config.ts'
import type { Prng } from '../../src/base/prng.ts'
import { type Begun, chosen, type Fault, KILL_MS_MAX, namesOf, SILENCE_MS_MAX, type Target } from './fault.ts'
import { hostOf } from '../scripts.ts'
import type { FaultContext } from './fault-context.ts'

const FLOOD_CONNECTIONS = 600

/** Builds a script's arguments from the hosts of the chosen members and of the others. */
type ScriptArguments = (hosts: readonly string[], others: readonly string[]) => readonly string[]

const dropIncoming: ScriptArguments = (hosts, others) => [others.join(','), ...hosts]
const slow: ScriptArguments = (hosts) => [hosts.join(','), '60', '40']
const flaky: ScriptArguments = (hosts) => [hosts.join(','), '10']

export const NETWORK_FAULTS: readonly Fault[] = [
  partial('isolate-leader', 'leader', 'isolate'),
  partial('isolate-follower', 'follower', 'isolate'),
  network('isolate-all', 'all', 'isolate', (hosts) => ['--peers-only', ...hosts]),
  partial('split-leader', 'leader', 'split'),
  partial('one-way-from-leader', 'leader', 'one-way'),
  partial('one-way-to-leader', 'leader', 'one-way', dropIncoming),
  partial('bridge-leader', 'leader', 'bridge'),
  partial('bridge-follower', 'follower', 'bridge'),
  network('ring', 'all', 'ring', () => []),
  { ...partial('slow-leader', 'leader', 'slow', slow), needs: 'slow ways' },
  { ...partial('slow-follower', 'follower', 'slow', slow), needs: 'slow ways' },
  { ...partial('flaky-leader', 'leader', 'flaky', flaky), needs: 'slow ways' },
  { ...partial('flaky-follower', 'follower', 'flaky', flaky), needs: 'slow ways' },
  flood(),
  namesDead(),
]

/** A fault that leaves a majority working. */
function partial(name: string, target: Target, script: string, words?: ScriptArguments): Fault {
  return { ...network(name, target, script, words), pauseMsMax: SILENCE_MS_MAX }
}

/** A fault that runs one of the scripts, with the arguments from `words`. */
function network(
  name: string,
  target: Target,
  script: string,
  words: ScriptArguments = (hosts) => hosts,
): Fault {
  const begin = async (context: FaultContext, prng: Prng): Promise<Begun> => {
    const members = await chosen(target, context, prng)
    const others = context.cluster.members.filter((member) => !members.includes(member))
    const args = words(members.map(hostOf), others.map(hostOf))
    await context.script(script, ...args)
    const about = `${namesOf(members)}, ${[script, ...args].join(' ')}`
    return { about, undo: async () => void (await context.script('heal')) }
  }
  return { name, group: 'network', target, needs: 'hosts', begin }
}

/** Floods the leader's client port with connections. Most stay silent; some send an HTTP/1 request. */
function flood(): Fault {
  const begin = async (context: FaultContext): Promise<Begun> => {
    const member = await context.leader()
    const address = splitEndpoint(member.endpoint) ?? { host: '', port: 0 }
    const sockets = Array.from({ length: FLOOD_CONNECTIONS }, (_, n): Socket => {
      const socket = connect(address)
      socket.on('error', () => socket.destroy())
      if (n % 4 === 0) socket.write('GET / HTTP/1.1\r\n\r\n')
      return socket
    })
    await sleep(0)
    const undo = (): Promise<void> => {
      for (const socket of sockets) socket.destroy()
      return Promise.resolve()
    }
    return { about: `${FLOOD_CONNECTIONS} connections to member ${member.id}`, undo }
  }
  const facts = { group: 'clients', target: 'leader', needs: 'nothing', pauseMsMax: KILL_MS_MAX } as const
  return { name: 'connection-flood', ...facts, begin }
}

function namesDead(): Fault {
  const begin = async (context: FaultContext): Promise<Begun> => {
    const server = context.nameServer
    if (server === undefined) throw new Error('the run has no name server')
    await server.kill()
    const undo = (): Promise<void> => {
      server.start()
      return Promise.resolve()
    }
    return { about: 'every name server killed', undo }
  }
  const facts = { group: 'names', target: 'none', needs: 'name server', pauseMsMax: KILL_MS_MAX } as const
  return { name: 'name-servers-dead', ...facts, begin }
}
