/** The operations and results of MQTT in a `BatchStream`. */
import type { Publication } from '../../../broker/api/messages.ts'
import { DONE, type Operation, refusedAs, type Result } from '../../../broker/api/mqtt.ts'
import type { BatchProtocol } from '../../../core/holder/batch-stream.ts'

export type MqttRequest = Operation<Publication>

/** The result of an operation whose connection is gone. The operation may still have been applied. */
export const ENDED = refusedAs('ended')

export const MQTT_BATCHES: BatchProtocol<MqttRequest, Result> = {
  done: DONE,
  ended: ENDED,
  requiring: (operation, requires) => {
    if (operation.type !== 'publish') return operation
    // A spread that adds a field is slow in V8, and so is every later read of its result.
    const { type, connection, receipt, message } = operation
    return { type, connection, receipt, requires, message }
  },
}
