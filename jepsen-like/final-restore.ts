/**
 * The end of every run: a backup, a restore, and a restart of all members. The workloads drain afterwards, so their
 * checkers judge the restored group.
 */
import { type Group, GroupTimeout } from '../harness/group.ts'
import { messageOf } from '../src/base/errors.ts'
import type { History, HistoryEvent, Phase } from './history.ts'
import { type Judgement, type Machine, verdictOfSlow } from './verdict.ts'

const JUDGE = 'final restore'
/** The restore is recorded as a fault with this name, so that timing checkers allow for the outage. */
const FAULT = 'final-restore'

export interface FinalRestore {
  readonly clusters: readonly Group[]
  /** Replaces the groups with restored ones. Resolves to a description once they serve. */
  readonly restore: () => Promise<string>
  readonly histories: readonly History[]
  readonly machine: () => Machine
}

export async function finalRestore({
  clusters,
  restore,
  histories,
  machine,
}: FinalRestore): Promise<Judgement> {
  const record = (phase: Phase): void => {
    for (const history of histories) history.nemesis(FAULT, phase, 'all members')
  }
  record('begin')
  try {
    const about = await restore()
    // The first start reads what the restore wrote, the second what the restored members wrote themselves.
    await Promise.all(clusters.map((cluster) => cluster.killAll().then(() => cluster.startAll())))
    record('end')
    record('healed')
    return { judge: JUDGE, verdict: true, details: [`${about}; all members were restarted`] }
  } catch (error) {
    const verdict = error instanceof GroupTimeout && verdictOfSlow('outage', machine())
    return { judge: JUDGE, verdict, details: [messageOf(error)] }
  }
}

/** For a run that cannot end with a restore. */
export function noFinalRestore(reason: string): Judgement {
  return { judge: JUDGE, verdict: true, details: [`not done, because ${reason}`] }
}

/** The part of a history that availability is judged on: clients have stopped sending before the final restore. */
export function beforeFinalRestore(history: readonly HistoryEvent[]): readonly HistoryEvent[] {
  const at = history.findIndex((event) => event.t === 'nemesis' && event.fault === FAULT)
  return at < 0 ? history : history.slice(0, at)
}
