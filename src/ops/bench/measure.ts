/** The setup, traffic and cleanup of one `bench` run. Whatever ends the traffic, the temporary resources are deleted. */
import { BrokerError } from '../../base/errors.ts'
import type { BenchPlan } from './bench-plan.ts'
import type { BenchReport } from './bench-report.ts'
import { bytesMaxOf, createResources, deleteResources } from './bench-resources.ts'
import { runTraffic } from './bench-traffic.ts'
import type { AdminClient } from '../clients/admin-client.ts'
import { memberSecurity } from '../clients/connections.ts'
import { bytesText } from '../format.ts'
import type { Operator } from '../operator.ts'
import { cliCommand } from '../program-path.ts'

export interface BenchContext {
  readonly admin: AdminClient
  readonly addresses: readonly string[]
  readonly operator: Pick<Operator, 'note' | 'startProgress'>
  /** Ends the traffic. */
  readonly interrupted: AbortSignal
}

/** Throws `BrokerError` if the run cannot start. */
export async function measureCluster(
  plan: BenchPlan,
  context: BenchContext,
): Promise<{ readonly report: BenchReport; readonly cleanedUp: boolean }> {
  if (plan.isTemporary) await setUp(plan, context)
  let report: BenchReport
  let cleanedUp: boolean
  try {
    report = await measure(plan, context)
  } finally {
    cleanedUp = !plan.isTemporary || (await cleanUp(plan, context))
  }
  return { report, cleanedUp }
}

async function setUp(plan: BenchPlan, context: BenchContext): Promise<void> {
  const { admin } = context
  try {
    await createResources(admin, plan)
  } catch (error) {
    const isDenied = error instanceof BrokerError && error.code === 'FORBIDDEN'
    // A user who may not create the topic may not delete it either.
    if (isDenied) await deleteResources(admin, plan)
    else await cleanUp(plan, context)
    throw error
  }
}

async function measure(
  plan: BenchPlan,
  { addresses, operator, interrupted }: BenchContext,
): Promise<BenchReport> {
  const writes = plan.callsMax === 0 ? '' : `, writing up to ${bytesText(bytesMaxOf(plan))}`
  operator.note(
    `Using ${plan.isTemporary ? 'the temporary ' : ''}topic ${plan.topic}${writes}. Ctrl-C ends the run.`,
  )
  using progress = operator.startProgress()
  const targets = addresses.map((address) => ({ address, ...memberSecurity() }))
  return await runTraffic(plan, { targets, progress, interrupted })
}

async function cleanUp(plan: BenchPlan, { admin, operator }: BenchContext): Promise<boolean> {
  if (await deleteResources(admin, plan)) return true
  noteLeftovers(plan, operator)
  return false
}

export function noteLeftovers({ mode, topic, group }: BenchPlan, operator: Pick<Operator, 'note'>): void {
  operator.note(
    `The temporary resources may still exist. To delete them:\n  ${cliCommand()} topic delete '${topic}'`,
  )
  if (mode !== 'produce') operator.note(`  ${cliCommand()} group delete '${group}'`)
}
