/** Declares the commands for delayed messages. */
import { implied, list32, struct } from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { movedMessages, REQUEST } from '../codec/fields.ts'
import type { MoveTimers } from '../commands.ts'
import {
  CHOSEN_QUEUE_LEVEL,
  COMPACTION_LEVEL,
  EARLY_FIRE_LEVEL,
  FIRST_LEVEL,
  LARGE_TOPICS_LEVEL,
  MQTT_DEFERRED_SENDS_LEVEL,
  ORIGINS_LEVEL,
} from '../levels.ts'
import { CHECK } from '../resend/origin-set.ts'
import { purgeTimers } from '../retention/purge.ts'
import { timerLayout, timerList, timerVersionOf } from './timer-codec.ts'
import { fire, moveTimers, recall } from './timer-commands.ts'

/** The level of each version of a timer. */
const LEVELS = [FIRST_LEVEL, CHOSEN_QUEUE_LEVEL, LARGE_TOPICS_LEVEL, MQTT_DEFERRED_SENDS_LEVEL]

export const TIMER_COMMANDS = {
  fire: {
    kind: 28,
    versions: [
      ...LEVELS.map((level, at) => ({ level, layout: struct({ timers: timerList(at + 1) }) })),
      {
        level: EARLY_FIRE_LEVEL,
        layout: struct({ timers: list32(timerLayout(4)), ignoresDueTime: implied(true) }),
      },
    ],
    versionOf: ({ timers, ignoresDueTime }) => (ignoresDueTime === true ? 5 : timerVersionOf(timers)),
    apply: fire,
    // Retention drops the timers of deleted topics with this command.
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  recall: {
    kind: 29,
    versions: [
      ...LEVELS.map((level, at) => ({
        level,
        layout: struct({ request: REQUEST, timer: timerLayout(at + 1) }),
      })),
      { level: ORIGINS_LEVEL, layout: struct({ request: REQUEST, timer: timerLayout(4), check: CHECK }) },
    ],
    versionOf: ({ timer, check }) => (check === undefined ? timerVersionOf([timer]) : 5),
    apply: recall,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  moveTimers: {
    kind: 30,
    versions: LEVELS.map((level, at) => ({
      level,
      layout: movedMessages(
        timerList(at + 1),
        ({ timer }: MoveTimers['items'][number]) => timer,
        (timer, stored) => ({ timer, stored }),
      ),
    })),
    versionOf: ({ items }) => timerVersionOf(items.map(({ timer }) => timer)),
    apply: moveTimers,
    diskSpace: 'copies',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  purgeTimers: {
    kind: 104,
    versions: [COMPACTION_LEVEL, COMPACTION_LEVEL, LARGE_TOPICS_LEVEL, MQTT_DEFERRED_SENDS_LEVEL].map(
      (level, at) => ({
        level,
        layout: struct({ timers: timerList(at + 1) }),
      }),
    ),
    versionOf: ({ timers }) => timerVersionOf(timers),
    apply: purgeTimers,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
