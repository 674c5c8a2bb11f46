/** What the programs of the TypeScript client share. */
import type { Client, ClientOptions } from 'dledger'
import { WAIT } from '../../../../harness/wait.ts'
import { load } from '../builds.ts'
import type { Run } from '../run.ts'

export const MIB = 2 ** 20

/** Connects with the build's client, which closes with the run. Its timeouts only guard against a hang. */
export async function connectClient(
  run: Run,
  endpoints: string,
  options: Partial<ClientOptions> = {},
): Promise<Client> {
  const timeouts = { timeoutMs: WAIT.timeout, attemptTimeoutMs: WAIT.timeout }
  const client = await load(run.build, 'dledger').connect({
    endpoints,
    ...timeouts,
    onError() {},
    ...options,
  })
  run.defer(() => client.close())
  return client
}

/** The public fields of a message or an entry, whether they are own properties or accessors. */
export function fieldsOf<Value extends { text(): string }>(
  value: Value | undefined,
  names: readonly (keyof Value)[],
): unknown {
  return value && { ...Object.fromEntries(names.map((name) => [name, value[name]])), text: value.text() }
}

export const MESSAGE_FIELDS = ['messageId', 'topic', 'body', 'tag', 'keys', 'properties', 'bornAt'] as const
export const DELIVERY_FIELDS = [...MESSAGE_FIELDS, 'messageGroup', 'queueId', 'offset', 'attempt'] as const

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = []
  for await (const item of items) all.push(item)
  return all
}

/** Passes a value that the types forbid, as a JavaScript program can. */
export function untyped(value: unknown): never {
  return value as never
}
