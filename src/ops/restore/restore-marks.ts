/** The marks for the configurations that a restore writes. */
import { configMarks, type PlanMark } from '../deploy/plan/plan-marks.ts'
import type { Facts } from '../deploy/plan/steps.ts'
import { memberConfig } from '../deployment/host-files.ts'
import { memberConfigPathOf } from '../deployment/host-set.ts'
import type { Installation } from './restore-hosts.ts'
import type { Job } from './restore-members.ts'

export function restoreMarks(
  jobs: readonly Job[],
  installations: readonly Installation[],
  hosts: Facts['hosts'],
): PlanMark[] {
  const members = jobs.flatMap(({ set, group, restoredHosts }) =>
    restoredHosts.map((host) => ({
      set,
      host,
      files: [{ path: memberConfigPathOf(set, group.name), text: memberConfig(set, group, host) }],
    })),
  )
  return configMarks([...installations.map(({ before }) => before), ...members], hosts)
}
