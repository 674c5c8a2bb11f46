/**
 * Fetches a snapshot at startup for a member whose log has a corrupt record that the peers have deleted. Any peer of
 * the majority's history will do, even without a leader, because its tables and committed log are identical. Intact local records
 * after the snapshot are kept (log-tail.ts). Further ones may be lost, so the member starts in doubt.
 */
import { type LogIndex, logIndex, type NodeId, type Term } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Clock, FolderDisk, Logger } from '../../base/ports.ts'
import type { Conflict } from '../../raft/index.ts'
import { divergedText } from '../rollback/diverged-file.ts'
import { type History, withApplied } from '../rollback/history.ts'
import { WitnessFile } from '../rollback/witness-file.ts'
import { finishCut } from '../set-aside/log-cut.ts'
import { DoubtFile } from '../repair/doubt-file.ts'
import { type LogStoreOptions, shapeOf } from '../log/log-options.ts'
import { LogStore } from '../log/log-store.ts'
import { RecordsGone } from '../repair/records-gone.ts'
import { keepTail } from './log-tail.ts'
import { withOwnPrefix } from './own-prefix.ts'
import { keepReplacedLog, snapshotPeers } from './replaced-log.ts'
import { SideFiles } from './side-files.ts'
import { encodeSnapshotCall } from './snapshot-calls.ts'
import { decodeHead, type SnapshotHead } from './snapshot-head.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'
import type { SnapshotOptions } from './snapshot-transfer.ts'

const ASK_EVERY_MS = 500

export interface SnapshotFetcherOptions extends SnapshotOptions {
  /** The options with which the log is opened. */
  readonly log: LogStoreOptions & { readonly term: Term }
  /** As in the member's identity. */
  readonly foundedAt?: number | undefined
  readonly clock: Clock
  /** Set on a diverged member, whose log no snapshot may replace. */
  readonly conflict?: Conflict | undefined
  /** Absent for a directory without an identity, which has no history. */
  readonly member?:
    | {
        readonly disk: FolderDisk
        readonly clusterId: string
        readonly historyOf: (peer: NodeId) => History | undefined
      }
    | undefined
  readonly logger: Logger
  readonly signal: AbortSignal
}

/**
 * Runs `open`, which installs a committed snapshot and opens the tables and the log. On `RecordsGone` it fetches a
 * snapshot, however long that takes, and runs `open` again. Rejects on any other error, and when the signal aborts.
 */
export async function openOrFetchSnapshot<Opened>(
  open: () => Promise<Opened>,
  options: () => SnapshotFetcherOptions,
): Promise<Opened> {
  for (;;) {
    const given = options()
    if (given.member !== undefined) await finishCut(given.member.disk, given.clock)
    try {
      return await open()
    } catch (error) {
      if (!(error instanceof RecordsGone)) throw error
      if (given.conflict !== undefined)
        throw new BrokerError(
          'DATA_DAMAGED',
          `${error.message} ${divergedText(given.conflict)} (docs/operating/disks.md#vm-snapshots).`,
        )
      await withOwnPrefix(given, shapeOf(given.log), (source) => takeSnapshot({ ...given, source }, error))
    }
  }
}

async function takeSnapshot(
  options: SnapshotFetcherOptions,
  { index: needed, applied }: RecordsGone,
): Promise<void> {
  const { disk, clock, logger, log, signal, member, source, foundedAt } = options
  const own = member ? (await WitnessFile.open(disk, member.clusterId)).content : { termStarts: [] }
  const historyOf = (peer: NodeId): History | undefined => member?.historyOf(peer)
  const suppliers = (): NodeId[] => snapshotPeers(source, own, historyOf)
  const shape = shapeOf(log)
  let peers: readonly History[] = []
  let isWhole = false
  const receiver = new SnapshotReceiver({
    ...options,
    shape,
    committedIndex: () => logIndex(0),
    ready: () => {
      isWhole = true
    },
  })
  try {
    for (;;) {
      const offered = await firstOffer(options, needed, suppliers)
      if (offered !== undefined) {
        const { peer, head } = offered
        peers = suppliers().flatMap((one) => historyOf(one) ?? [])
        const answer = await receiver.offered(peer, {
          type: 'offer',
          term: log.term,
          needed,
          head,
        })
        if (answer.type === 'refused') logger.warn({ reason: answer.reason }, 'cannot receive a snapshot')
      }
      if (isWhole) break
      await clock.sleep(ASK_EVERY_MS, signal)
    }
    // This member may have acknowledged more than it can still read.
    await (await DoubtFile.open(disk, log.term)).raise(log.term)
    receiver.take()
    const received = await LogStore.open(new SideFiles(disk), { ...shape, clock, create: false }, logger)
    const { lastIndex } = received
    try {
      await keepTail(disk, received, shape)
    } finally {
      await received.close()
    }
    await receiver.commit(async (head) => {
      if (member !== undefined)
        await keepReplacedLog(
          { disk: member.disk, logger, foundedAt, own: withApplied(own, applied), peers },
          head,
        )
    })
    const kept = received.lastIndex - lastIndex
    logger.info({ index: lastIndex, kept }, 'damaged log replaced by a snapshot')
  } finally {
    await receiver.close()
  }
}

/** The first peer that offers a snapshot at `needed` or later, and the snapshot's head. */
async function firstOffer(
  { source, link, logger }: SnapshotFetcherOptions,
  needed: LogIndex,
  suppliers: () => readonly NodeId[],
): Promise<{ readonly peer: NodeId; readonly head: SnapshotHead } | undefined> {
  for (const peer of source.peers) {
    try {
      const head = decodeHead(await link.call(peer, encodeSnapshotCall({ type: 'wanted', needed })))
      // The peer's history is known only once it has greeted.
      if (suppliers().includes(peer)) return { peer, head }
      logger.warn(
        { peer },
        'a snapshot of a conflicting history is ignored until most voters have that history',
      )
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
      logger.debug({ peer, error: messageOf(error) }, 'no snapshot was offered')
    }
  }
  return undefined
}
