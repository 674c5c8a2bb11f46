/** Declares the commands that are the only one of their feature. */
import {
  implied,
  list,
  list32,
  nullable,
  NUMBER,
  optional,
  struct,
  TEXT,
  U32,
} from '../../base/encoding/layout.ts'
import type { CommandTable } from './codec/declaration.ts'
import { REQUEST } from './codec/fields.ts'
import { FORKS } from './consume/claims/fork-table.ts'
import { traceNoteRepeats } from './dedupe/dedupe-trace.ts'
import { keepUnordered } from './fifo/legacy-upgrade.ts'
import { releaseUnadmitted } from './retention/legacy-upgrade.ts'
import {
  CREATIONS_LEVEL,
  FIRST_LEVEL,
  FORKS_LEVEL,
  LEASES_LEVEL,
  MESSAGE_GROUP_ORDER_LEVEL,
  NAME_VALUES_LEVEL,
  LOSSLESS_FILTERS_LEVEL,
  LOSSY_FILTERS_LEVEL,
  NEWEST_LEVEL,
  SETTINGS_LEVEL,
  TRACED_REPEATS_LEVEL,
  OVERDUE_LEVEL,
  SUBSCRIPTIONS_LEVEL,
} from './levels.ts'
import { setNameValue } from './names/set-name-value.ts'
import { changeSettings } from './settings/change-settings.ts'
import { SETTING_CHANGE } from './settings/settings-codec.ts'
import { deriveProgress, deriveSubscriptions, identifySubscriptions } from './subscription/legacy-upgrade.ts'
import { clearLossyFilters, keepLossyFilters } from './classic/legacy-upgrade.ts'

export const GENERAL_COMMANDS = {
  activate: {
    kind: 19,
    versions: Array.from({ length: NEWEST_LEVEL }, (_, at) => ({
      level: FIRST_LEVEL,
      layout: struct({ level: implied(at + 1) }),
    })),
    versionOf: ({ level }) => level,
    apply: (state, command) => {
      releaseUnadmitted(state, command.level)
      const lacksSubscriptions = state.level < SUBSCRIPTIONS_LEVEL
      const lacksCreations = state.level < CREATIONS_LEVEL
      const lacksLossyFilters = state.level < LOSSY_FILTERS_LEVEL
      const lacksOrder = state.level < MESSAGE_GROUP_ORDER_LEVEL
      const lacksProgress = state.level < OVERDUE_LEVEL
      state.raiseLevel(command.level)
      if (lacksOrder && state.level >= MESSAGE_GROUP_ORDER_LEVEL) keepUnordered(state)
      if (lacksLossyFilters && state.level >= LOSSY_FILTERS_LEVEL) keepLossyFilters(state)
      if (state.level >= LOSSLESS_FILTERS_LEVEL) clearLossyFilters(state)
      if (lacksSubscriptions && state.level >= SUBSCRIPTIONS_LEVEL) deriveSubscriptions(state)
      if (lacksCreations && state.level >= CREATIONS_LEVEL) identifySubscriptions(state)
      if (lacksProgress && state.level >= OVERDUE_LEVEL) deriveProgress(state)
      state.mayDangle = true
      return { type: 'done' }
    },
    // Moving ledgers up requires a minimum format level.
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  advance: {
    kind: 14,
    versions: [{ level: FIRST_LEVEL, layout: struct({}) }],
    apply: () => ({ type: 'done' }),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  noteRepeats: {
    kind: 131,
    versions: [
      {
        level: TRACED_REPEATS_LEVEL,
        layout: struct({ originals: list(struct({ identityA: optional(NUMBER), identityB: NUMBER })) }),
      },
    ],
    apply: () => ({ type: 'done' }),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceNoteRepeats,
  },
  setLeases: {
    kind: 94,
    versions: [{ level: LEASES_LEVEL, layout: struct({ ttlMs: U32, names: list32(TEXT) }) }],
    apply: (state, command) => {
      state.leases.set(command, state.timeWithLeader)
      return { type: 'done' }
    },
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  changeSettings: {
    kind: 100,
    versions: [
      { level: SETTINGS_LEVEL, layout: struct({ request: REQUEST, changes: list32(SETTING_CHANGE) }) },
    ],
    apply: changeSettings,
    // An operator must be able to lower the retention, and to set a quota for the topic that fills the disks.
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  setNameValue: {
    kind: 115,
    versions: [
      {
        level: NAME_VALUES_LEVEL,
        layout: struct({ request: REQUEST, namespace: TEXT, key: TEXT, value: nullable(TEXT, '') }),
      },
    ],
    apply: setNameValue,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  setForks: {
    kind: 143,
    versions: [{ level: FORKS_LEVEL, layout: struct({ forks: FORKS }) }],
    apply: (state, command) => {
      state.forkTable.set(command)
      return { type: 'done' }
    },
    // Consumers drain a full disk, and must skip nothing meanwhile.
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
