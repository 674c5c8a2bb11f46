/** Connects a rolling restart to the members' client ports and to the shell of this machine. */
import { spawn } from 'node:child_process'
import { BrokerError } from '../../base/errors.ts'
import { judgeCluster } from '../../health/status/cluster/cluster-verdict.ts'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { type Ask, gather } from '../../health/status/status-gather.ts'
import type { MembersCalls } from '../../rpc/generated/members-types.ts'
import { RealClock } from '../../store/real-clock.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { openStatusClient } from '../clients/status-client.ts'
import type { Operator } from '../operator.ts'
import { cliCommand } from '../program-path.ts'
import type { RestartPorts } from './rolling-restart.ts'

const TRANSFER_MS = 20_000

export interface RestartAccess {
  /** The addresses of any members or name servers. */
  readonly addresses: readonly string[]
  /** `undefined`: all groups. */
  readonly brokerGroup: string | undefined
  /** The file descriptors that become the standard input, output and error of each command. */
  readonly stdio: readonly [number, number, number]
}

export function openRestartPorts(
  { addresses, brokerGroup, stdio }: RestartAccess,
  operator: Operator,
): RestartPorts & Disposable {
  const progress = operator.startProgress()
  const ask = openStatusClient()
  return {
    clock: new RealClock(),
    check: groupCheck(addresses, brokerGroup, ask),
    transfer,
    run: (command) => runShell(command, stdio),
    report: (line) => operator.report(line),
    waiting: (reason) => progress.update(`Waiting: ${reason}`),
    [Symbol.dispose]() {
      ask.close()
      progress.end()
    },
  }
}

/**
 * Judges the groups that `entries` lead to, or the named one. Members that were found become entry points too: the
 * first ones may be restarting, and a restarted name server has forgotten its groups.
 */
function groupCheck(entries: readonly string[], name: string | undefined, ask: Ask): RestartPorts['check'] {
  const addresses = new Set(entries)
  return async () => {
    const all = judgeCluster(await gather([...addresses], ask), { cli: cliCommand() })
    const groups = all.filter(({ group }) => name === undefined || group === name || group === '')
    const names = groups.map(({ group }) => group)
    const repeated = names.find((one, at) => names.indexOf(one) !== at)
    if (repeated !== undefined) {
      throw new BrokerError(
        'ILLEGAL_OPERATION',
        `the endpoints lead to two different groups named ${repeated}`,
      )
    }
    for (const { endpoint } of groups.flatMap(({ members }) => members)) addresses.add(endpoint)
    return groups
  }
}

async function transfer({ members }: GroupVerdict, to: number): Promise<void> {
  const endpoints = members.map(({ endpoint }) => endpoint)
  using client = openFailoverClient<MembersCalls>(endpoints, 'dledger.v1.Members')
  await client.call('Transfer', { to }, { timeoutMs: TRANSFER_MS })
}

function runShell(command: string, stdio: RestartAccess['stdio']): Promise<void> {
  return new Promise((resolve, reject) => {
    spawn(command, { shell: true, stdio: [...stdio] })
      .once('error', reject)
      .once('exit', (code, signal) => {
        if (code === 0) resolve()
        else reject(new Error(`the command ended with ${signal ?? `exit code ${code}`}: ${command}`))
      })
  })
}
