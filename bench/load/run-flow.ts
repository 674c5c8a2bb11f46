/** Runs the load generator with receivers once and measures the CPU time of the servers meanwhile. */
import { benchProgram, startRead } from '../support/children.ts'
import { cpuMicros } from '../meters/cpu.ts'
import type { FlowResult } from './flow-result.ts'

/** The options of `flow-load.ts`; what is left out has the generator's default. */
export interface FlowPlan {
  readonly address: string
  readonly topic?: string
  readonly topics?: number
  readonly group?: string
  readonly receivers?: number
  readonly size?: number
  readonly drain?: number
  readonly rate?: number
  readonly warm?: number
  readonly seconds?: number
}

/** The generator's result and, for each watched process in order, its CPU microseconds for each message. */
export interface MeasuredFlow {
  readonly flow: FlowResult
  readonly cpuMicrosPerMessage: readonly number[]
}

/** `measuring` is called when the warm-up is over. Rejects when the generator ends without a result. */
export async function runFlow(
  plan: FlowPlan,
  pids: readonly number[],
  measuring: () => void = () => undefined,
): Promise<MeasuredFlow> {
  let before: number[] = []
  let spent: number[] = []
  let flow: FlowResult | undefined
  const args = Object.entries(plan).flatMap(([name, value]) => [`--${name}`, String(value)])
  const child = startRead([benchProgram('load/flow-load'), ...args], (line) => {
    const said = JSON.parse(line) as FlowResult | { readonly event: 'measuring' }
    if (said.event === 'measuring') {
      before = pids.map(cpuMicros)
      measuring()
      return
    }
    flow = said
    spent = pids.map((pid, n) => cpuMicros(pid) - (before[n] ?? 0))
  })
  const code = await new Promise((resolve) => child.once('close', resolve))
  if (flow === undefined) throw new Error(`the load generator ended with code ${String(code)} and no result`)
  const { messages } = flow
  const cpuMicrosPerMessage = spent.map((micros) => micros / Math.max(1, messages))
  return { flow, cpuMicrosPerMessage }
}
