/** Creates the ledger of a benchmark. */
import { LedgerClient } from '../../harness/clients/ledger-client.ts'
import { WhenFull } from '../../src/rpc/generated/dledger-enums.ts'

/** It keeps the newest gigabyte, so that no run ends at a limit. */
export async function createLedger(address: string, name: string): Promise<void> {
  const client = new LedgerClient(address)
  await client.create(name, { whenFull: WhenFull.WHEN_FULL_DROP_OLDEST }).finally(() => client.close())
}
