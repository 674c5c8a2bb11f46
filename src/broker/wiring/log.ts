/** Connects the replicated log to the rules by which a broker encodes, admits and refuses commands. */
import { paddedToBlock } from '../../dledger/log/block-padding.ts'
import type { EncodedCommand } from '../../dledger/replication/proposals.ts'
import { DLedgerServer } from '../../dledger/server.ts'
import type { DLedgerEvents } from '../../dledger/server-options.ts'
import type { Activation } from '../activation.ts'
import type { BrokerOptions } from '../broker-options.ts'
import type { LeaderClock } from '../clock/leader-clock.ts'
import type { Deduplicator } from '../dedupe/deduplicator.ts'
import type { DirectoryWatch } from '../groups/directory-watch.ts'
import type { Reply } from '../machine/commands.ts'
import { isAddressedSend, sentTopicId } from '../machine/dedupe/send-command.ts'
import { isCopy, isMessageTraffic, isOfPart, sentCount } from '../machine/index.ts'
import { catalogRefusal } from '../memory-budgets.ts'
import { checkpointSpareBytes, type DiskGuard } from '../retention/space/disk-guard.ts'
import type { GroupDiskSpace } from '../retention/space/group-disk-space.ts'
import type { Retention } from '../retention/retention.ts'
import type { SendPacer } from '../retention/space/send-pacer.ts'
import type { Admission } from '../write/admission.ts'

/** The parts that the log consults. They are built on the log, so it reads them only once it runs. */
export interface LogParts {
  readonly time: LeaderClock
  readonly diskGuard: DiskGuard
  readonly groupSpace: GroupDiskSpace
  readonly retention: Retention
  readonly pacer: SendPacer
  readonly admission: Admission
  readonly activation: Activation
  readonly brokerGroups: DirectoryWatch
  readonly deduplicator: Deduplicator
}

export function openLog(
  options: BrokerOptions,
  parts: () => LogParts,
  events: DLedgerEvents,
): DLedgerServer<Reply> {
  const { machine } = options
  return new DLedgerServer<Reply>({
    ...options,
    encodeBatch: (commands: readonly EncodedCommand[], position: number) => {
      const entry = parts().time.encodeEntry(commands)
      // Entries with messages are not padded, so they stay in the page cache for the index and for consumers.
      const body = commands.every(isOfPart) ? paddedToBlock(entry, position) : entry
      parts().groupSpace.appended(body.size)
      let copiedBytes = 0
      for (const command of commands) if (isCopy(command)) copiedBytes += command.size
      if (copiedBytes > 0) parts().retention.limit.copied(position, copiedBytes)
      parts().pacer.appended(copiedBytes, body.size - copiedBytes)
      return body
    },
    opening: (propose) => parts().activation.open(propose),
    refusalOf: (command) =>
      parts().activation.refusalOf(command) ??
      parts().groupSpace.refusalOf(command) ??
      (sentCount(command) > 0 ? parts().brokerGroups.sendRefusal() : null) ??
      catalogRefusal(machine, command) ??
      parts().admission.commandRefusal(command),
    // Followers deliver to MQTT and AMQP clients from their own applied state.
    isLazy: (command) =>
      isMessageTraffic(command) &&
      (machine.mqtt.filters.size === 0 || !isAddressedSend(command)) &&
      !(sentCount(command) > 0 && machine.amqp.byFeed.has(-sentTopicId(command))),
    intercept: (command, append) => parts().deduplicator.propose(command, append),
    admitsAppend: (bytes, backlogBytes) => parts().diskGuard.admit(bytes, backlogBytes),
    isDiskScarce: () => parts().diskGuard.isScarce,
    checkpointSpareBytes: checkpointSpareBytes(
      options.diskReserveBytes,
      options.log.start.span.segmentBytes,
      options.diskSharedBy,
    ),
    spares: (peer) => parts().groupSpace.spares(peer),
    retainsForStandbys: () => parts().groupSpace.hasSurplus,
    unfit: () => parts().groupSpace.unfitToLead,
    events,
  })
}
