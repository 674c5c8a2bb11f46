/** The dependencies that the parts of the broker shell share. The options of a part pick the ones that it uses. */
import type { Millis } from '../base/brand.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Scheduler } from '../base/scheduler.ts'
import type { MachineView } from './machine/machine-view.ts'
import type { MessageReader } from './queue/message-reader.ts'
import type { ReplicatedLog } from './replicated-log.ts'

export interface BrokerContext {
  readonly view: MachineView
  readonly log: ReplicatedLog
  readonly reader: MessageReader
  readonly clock: Clock
  /** The current log time. */
  readonly now: () => Millis
  readonly logger: Logger
  readonly scheduler: Scheduler
}
