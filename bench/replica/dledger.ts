/** Three members with default settings, and a key-value store on their ledgers. */
import { randomUUID } from 'node:crypto'
import { Group } from '../../harness/group.ts'
import { connect } from '../../src/client/index.ts'
import { openClient, type ServiceClient } from '../../src/rpc/client.ts'
import type { LedgerCalls } from '../../src/rpc/generated/ledger-types.ts'
import {
  CALL_MS,
  type Candidate,
  CLIENTS,
  CONNECTIONS,
  LEASE_MS,
  type Put,
  type System,
  times,
  type WriteConnection,
} from './system.ts'

type Pair = readonly [key: string, value: string]

const CALL = { timeoutMs: CALL_MS }

export async function startDledger(folder: string): Promise<System> {
  const group = await Group.start({ count: 3, folder })
  const createOnLeader = async (name: string): Promise<string> => {
    const { endpoint } = await group.healthy()
    await using client = clientOf(endpoint)
    await client.call('CreateLedger', { name }, CALL)
    return endpoint
  }
  const open = async (connectionOf: typeof appender): Promise<WriteConnection[]> => {
    const ledger = randomUUID()
    const address = await createOnLeader(ledger)
    return Promise.all(times(CONNECTIONS, () => connectionOf(address, ledger)))
  }
  return {
    key: 'dledger',
    name: 'dledger',
    pids: group.pids,
    rows: [
      { key: 'Append', name: 'Append, not applied', isBatched: false, open: () => open(appender) },
      {
        key: 'Unbatched',
        name: `${CLIENTS} replicas`,
        isBatched: false,
        open: () => open((address, ledger) => replicas(address, ledger, CLIENTS / CONNECTIONS)),
      },
      {
        key: 'Batched',
        name: `${CONNECTIONS} replicas`,
        isBatched: true,
        open: () => open((address, ledger) => replicas(address, ledger, 1)),
      },
    ],
    async election(name) {
      const address = await createOnLeader(name)
      return [candidateOf(address, name), candidateOf(address, name)]
    },
    close: () => group.close(),
  }
}

function clientOf(address: string): ServiceClient<LedgerCalls> {
  return openClient<LedgerCalls>({ service: 'dledger.v1.Ledger', address })
}

async function appender(address: string, ledger: string): Promise<WriteConnection> {
  const client = clientOf(address)
  const put: Put = (key, value) =>
    client.call('Append', { ledger, entries: [Buffer.from(JSON.stringify([key, value]))] }, CALL)
  return { puts: [put], close: async () => client.close() }
}

async function replicas(address: string, ledger: string, count: number): Promise<WriteConnection> {
  const client = await connect({ endpoints: address })
  const stores = await Promise.all(
    times(count, () =>
      client.ledger(ledger).replicate<Map<string, string>, Pair, void>({
        initial: () => new Map(),
        apply: (state, [key, value]) => void state.set(key, value),
        save: (state) => JSON.stringify([...state]),
        load: (bytes) => new Map(JSON.parse(Buffer.from(bytes).toString()) as Pair[]),
      }),
    ),
  )
  return {
    puts: stores.map((store) => (key, value) => store.propose([key, value])),
    async close() {
      await Promise.all(stores.map((store) => store.close()))
      await client.close()
    },
  }
}

function candidateOf(address: string, ledger: string): Candidate {
  const client = clientOf(address)
  const candidate = { ledger, candidateId: randomUUID() }
  let token = 0
  const renew = (): Promise<{ token: number }> =>
    client.call('Campaign', { ...candidate, leaseMs: LEASE_MS, waitMs: LEASE_MS, token }, CALL)
  return {
    async campaign() {
      while (token === 0) token = (await renew()).token
    },
    renew,
    resign: () => client.call('Resign', candidate, CALL),
    close: () => client.close(),
  }
}
