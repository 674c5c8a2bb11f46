/** Declares the commands of MQTT. */
import { struct } from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { MQTT_LEVEL, MQTT_RELAY_CHECK_LEVEL, MQTT_RELAY_CURSOR_LEVEL } from '../levels.ts'
import { applyMqtt } from './apply-mqtt.ts'
import { BATCH, STEPS } from './mqtt-codec.ts'

export const MQTT_COMMANDS = {
  mqttBatch: {
    kind: 127,
    versions: [{ level: MQTT_LEVEL, layout: BATCH }],
    apply: (state, command, _position, origin) => applyMqtt(state, command, origin),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  mqttMaintain: {
    kind: 128,
    versions: [MQTT_LEVEL, MQTT_RELAY_CURSOR_LEVEL, MQTT_RELAY_CHECK_LEVEL].map((level) => ({
      level,
      layout: struct({ steps: STEPS }),
    })),
    versionOf: ({ steps }) => {
      if (steps.some(({ type }) => type === 'relayChecked')) return 3
      return steps.some(({ type }) => type === 'resumeRelay') ? 2 : 1
    },
    apply: (state, command, _position, origin) => applyMqtt(state, command, origin),
    // The command is large only when it moves held messages.
    diskSpace: 'copiesIfLarge',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
