/** Detects endpoints of separate broker groups, of which a command reaches only one. */
import { BrokerError } from '../../base/errors.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import { openCliClient } from '../../ops/clients/connections.ts'
import { cliCommand } from '../../ops/program-path.ts'

const CALL_MS = 1_000

/** The warning for a topic that was created through `addresses` in a group that has not joined, if they span groups. */
export async function unjoinedWarning(
  topic: string,
  addresses: readonly string[],
): Promise<string | undefined> {
  if (addresses.length < 2) return undefined
  const members = await Promise.all(
    addresses.map((address) => ask(address, async (call) => (await call('DescribeMember', {})).group)),
  )
  const groups = [...new Set(members.filter((group) => group !== undefined))]
  if (groups.length < 2) return undefined
  const entries = groups.map((group) => addresses[members.indexOf(group)] ?? '')
  const found = await Promise.all(
    entries.map((address) => ask(address, (call) => call('DescribeTopic', { name: topic }))),
  )
  const lacking = groups.filter((_group, at) => found[at] === undefined)
  if (lacking.length === 0) return undefined
  const holders = groups.filter((group) => !lacking.includes(group))
  return `Topic ${topic} was created only in broker group ${holders.join(', ')}, not in ${lacking.join(', ')}: these groups are not joined. To join them: ${cliCommand()} cluster join -e ${entries.join(',')}`
}

type Call = <Name extends 'DescribeMember' | 'DescribeTopic'>(
  name: Name,
  request: Partial<AdminCalls[Name]['request']>,
) => Promise<AdminCalls[Name]['response']>

async function ask<Value>(address: string, use: (call: Call) => Promise<Value>): Promise<Value | undefined> {
  await using client = openCliClient<AdminCalls>({ service: 'dledger.v1.Admin', address })
  try {
    return await use((name, request) => client.call(name, request as never, { timeoutMs: CALL_MS }))
  } catch (error) {
    if (error instanceof BrokerError) return undefined
    throw error
  }
}
