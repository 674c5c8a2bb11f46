/** Starts replicas of a list of commands on a ledger in memory. */
import { onTestFinished } from 'vitest'
import { settle } from '../../support/simulated/manual-clock.ts'
import { FakeLedger } from '../fake-ledger.ts'

export const LIST = {
  initial: (): unknown[] => [],
  apply: (list: unknown[], command: unknown) => list.push(command),
  save: (list: unknown[]) => JSON.stringify(list),
  load: (bytes: Uint8Array): unknown[] => JSON.parse(bytes.toString()),
}

export function connect(fake = new FakeLedger()) {
  const client = fake.client()
  onTestFinished(() => client.connection.close())
  return { ...client, fake }
}

export async function start(options: object = {}, fake = new FakeLedger()) {
  const client = connect(fake)
  return { ...client, replica: await client.ledger.replicate({ ...LIST, ...options }) }
}

export async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await settle()
}
