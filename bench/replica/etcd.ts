/** Three members of etcd on loopback with its default settings, which sync every write. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { closeSync, mkdirSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { serverPorts } from '../../harness/ports.ts'
import { killHard, track } from '../../harness/processes.ts'
import { eventually, sleep } from '../../harness/wait.ts'
import { CAMPAIGN, EtcdClient, GRANT, type Lease, PUT, RESIGN, STATUS, TXN } from './etcd-client.ts'
import {
  type Candidate,
  CONNECTIONS,
  LEASE_MS,
  type Put,
  type System,
  times,
  type WriteConnection,
} from './system.ts'

const LEADER_MS_MAX = 30_000

export async function startEtcd(folder: string): Promise<System> {
  if (spawnSync('etcd', ['--version']).status !== 0)
    throw new Error(
      'cannot run etcd: put it on the PATH, or use .ci/with-tools etcd npm run bench -- replica',
    )
  mkdirSync(folder, { recursive: true })
  const addresses = (await serverPorts(3)).map((port) => `127.0.0.1:${port}`)
  const peers = (await serverPorts(3)).map((port) => `http://127.0.0.1:${port}`)
  const members = addresses.map((address, n) => startMember(folder, n, address, peers))
  const leader = (): ReturnType<typeof findLeader> =>
    eventually(() => findLeader(addresses, folder), LEADER_MS_MAX)
  const open = async (putOf: (client: EtcdClient) => Put): Promise<WriteConnection[]> => {
    const { address } = await leader()
    return times(CONNECTIONS, () => {
      const client = new EtcdClient(address)
      return { puts: [putOf(client)], close: async () => client.close() }
    })
  }
  return {
    key: 'etcd',
    name: `etcd ${(await leader()).version}`,
    pids: members.map(({ pid }) => pid ?? 0),
    rows: [
      { key: 'Put', name: 'Put', isBatched: false, open: () => open(singlePut) },
      { key: 'Txn', name: 'Txn', isBatched: true, open: () => open(batchedPut) },
    ],
    async election(name) {
      const { address } = await leader()
      return [candidateOf(address, name), candidateOf(address, name)]
    },
    close: async () => void (await Promise.all(members.map(killHard))),
  }
}

function startMember(folder: string, n: number, address: string, peers: readonly string[]): ChildProcess {
  const flags = [
    `--name=m${n}`,
    `--data-dir=${join(folder, `m${n}`)}`,
    `--listen-client-urls=http://${address}`,
    `--advertise-client-urls=http://${address}`,
    `--listen-peer-urls=${peers[n]}`,
    `--initial-advertise-peer-urls=${peers[n]}`,
    `--initial-cluster=${peers.map((peer, other) => `m${other}=${peer}`).join(',')}`,
  ]
  const log = openSync(join(folder, `m${n}.log`), 'a')
  // etcd also reads settings from the environment.
  const member = spawn('etcd', flags, { stdio: ['ignore', log, log], env: { PATH: process.env['PATH'] } })
  closeSync(log)
  return track(member)
}

/** Rejects unless all members answer. */
async function findLeader(
  addresses: readonly string[],
  folder: string,
): Promise<{ address: string; version: string }> {
  const states = await Promise.all(
    addresses.map(async (address) => {
      const client = new EtcdClient(address)
      const { header, leaderId, version } = await client.call(STATUS, {}).finally(() => client.close())
      return { address, version, leads: header.memberId.toString() === leaderId.toString() }
    }),
  )
  const leader = states.find(({ leads }) => leads)
  if (leader === undefined) throw new Error(`etcd has no leader: see the logs in ${folder}`)
  return leader
}

function singlePut(client: EtcdClient): Put {
  return (key, value) => client.call(PUT, { key, value })
}

/** Sends the writes of one turn of the event loop as one transaction, as a replica sends them as one entry. */
function batchedPut(client: EtcdClient): Put {
  const waiting: object[] = []
  let committed: Promise<unknown>
  return (key, value) => {
    if (waiting.length === 0)
      committed = nextTurn().then(() => client.call(TXN, { success: waiting.splice(0) }))
    waiting.push({ put: { key, value } })
    return committed
  }
}

function candidateOf(address: string, name: string): Candidate {
  const client = new EtcdClient(address)
  const leaseId = randomInt(1, 2 ** 48)
  const renew = async (): Promise<void> => checkLease(await client.renew(leaseId))
  let won: object | undefined
  const renewWhileWaiting = async (): Promise<void> => {
    for (;;) {
      await sleep(LEASE_MS / 3)
      if (won !== undefined) return
      await renew()
    }
  }
  return {
    async campaign() {
      checkLease(await client.call(GRANT, { id: leaseId, seconds: LEASE_MS / 1_000 }))
      const winning = client.call(CAMPAIGN, { name, leaseId }).then((response) => (won = response))
      await Promise.race([winning, renewWhileWaiting()])
    },
    renew,
    resign: () => client.call(RESIGN, won ?? {}),
    close: () => client.close(),
  }
}

/** etcd lengthens a lease that is below its minimum, and reports an expired one as 0 s. */
function checkLease({ seconds }: Lease): void {
  const leaseMs = Number(seconds.toString()) * 1_000
  if (leaseMs !== LEASE_MS) throw new Error(`etcd reports a lease of ${leaseMs} ms instead of ${LEASE_MS} ms`)
}
