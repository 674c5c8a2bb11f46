/** The steps of `activate` that set and clear the retired attribute `lossyFilters`. */
import type { MachineState } from '../state.ts'

export function keepLossyFilters(state: MachineState): void {
  for (const group of state.groups.byId.values()) {
    const { classic } = group
    if (classic === undefined || !(classic.isClassic || classic.hasClusteringMembers)) continue
    group.policy = { ...group.policy, lossyFilters: true }
    state.rows.touch(group)
  }
}

export function clearLossyFilters(state: MachineState): void {
  for (const group of state.groups.byId.values()) {
    const { lossyFilters, ...policy } = group.policy
    if (lossyFilters === undefined) continue
    group.policy = policy
    state.rows.touch(group)
  }
}
