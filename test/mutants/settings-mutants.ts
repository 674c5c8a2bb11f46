/** Bugs of the settings that are changed through the log. */
import { mutantsOf } from './mutant.ts'

export const SETTINGS_MUTANTS = [
  ...mutantsOf('broker/machine/catalog/topic-lifecycle.ts', null, [
    ['keeps the quotas of a deleted topic', "settings.unsetAll('topic',", "settings.unsetAll('namespace',"],
  ]),
  ...mutantsOf('broker/machine/catalog/topic-changes.ts', null, [
    [
      'hides a queue with a backlog',
      'if (queue === undefined) continue',
      'if (queue === undefined || read > 0) continue',
    ],
  ]),
  ...mutantsOf('broker/catalog/topic-rules.ts', null, [
    ['delivers to a paused group', 'group?.policy.paused === true', 'group?.policy.paused === false'],
  ]),
  ...mutantsOf('broker/settings/group-settings.ts', null, [
    ['never notices a changed setting', 'this.#version !== this.#view.settingsVersion', 'this.#version < 0'],
  ]),
  ...mutantsOf('cluster/growth/leader-steps.ts', null, [
    [
      'cannot copy settings when one would delete messages',
      "deletes && key.startsWith('retention.')",
      "deletes && key === ''",
    ],
  ]),
]
