/** An admin client that answers each method with a fixed response or error. */
import type { AdminClient } from '../../src/ops/clients/admin-client.ts'

export interface ScriptedAdmin {
  readonly admin: AdminClient
  /** The names of the methods, in the order of their calls. */
  readonly called: readonly string[]
}

export function scriptedAdmin(script: Readonly<Record<string, object>>): ScriptedAdmin {
  const called: string[] = []
  const call = async (name: string): Promise<object> => {
    called.push(name)
    const answer = script[name] ?? new Error(`${name} is not scripted`)
    if (answer instanceof Error) throw answer
    return answer
  }
  return { admin: { call } as unknown as AdminClient, called }
}
