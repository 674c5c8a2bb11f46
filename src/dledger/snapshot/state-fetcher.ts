/**
 * A member that cannot read its log to the end, since the others have removed what is damaged in it, takes the state
 * of one of them before it takes part again. Who leads does not matter, and whether anybody does: tables and committed
 * log are the same everywhere.
 * What is sound here behind that state stays (log-tail.ts). More may have stood there: the member starts in doubt.
 */
import { type LogIndex, logIndex, type NodeId, type Term } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { DoubtFile } from '../repair/doubt-file.ts'
import { type LogStoreOptions, shapeOf } from '../log/log-options.ts'
import { LogStore } from '../log/log-store.ts'
import { RecordsGone } from '../repair/records-gone.ts'
import { keepTail } from './log-tail.ts'
import { SideFiles } from './side-files.ts'
import { encodeStateCall } from './state-calls.ts'
import { decodeHead, type StateHead } from './state-head.ts'
import { StateReceiver } from './state-receiver.ts'
import type { StateOptions } from './state-transfer.ts'

const ASK_EVERY_MS = 500

export interface StateFetcherOptions extends StateOptions {
  /** As the log is opened. */
  readonly log: LogStoreOptions & { readonly term: Term }
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
}

/**
 * Runs `open`, which installs a taken state and opens tables and log. Where that ends with `RecordsGone`, a state is
 * taken, as long as it takes, and `open` runs again. Rejects with what else it throws, and when the signal aborts.
 */
export async function openOrFetchState<Opened>(
  open: () => Promise<Opened>,
  options: () => StateFetcherOptions,
): Promise<Opened> {
  for (;;) {
    try {
      return await open()
    } catch (error) {
      if (!(error instanceof RecordsGone)) throw error
      await takeState(options(), error.index)
    }
  }
}

async function takeState(options: StateFetcherOptions, needed: LogIndex): Promise<void> {
  const { disk, clock, logger, log, signal } = options
  const shape = shapeOf(log)
  let isWhole = false
  const receiver = new StateReceiver({
    ...options,
    shape,
    committedIndex: () => logIndex(0),
    ready: () => {
      isWhole = true
    },
  })
  try {
    for (;;) {
      const offered = await firstOffer(options, needed)
      if (offered !== undefined) {
        const { peer, head } = offered
        const answer = await receiver.offered(peer, {
          type: 'offer',
          term: log.term,
          needed,
          head,
        })
        if (answer.type === 'refused') logger.warn({ reason: answer.reason }, 'a state cannot be received')
      }
      if (isWhole) break
      await clock.sleep(ASK_EVERY_MS, signal)
    }
    // What was acknowledged here may be more than what could be read.
    await (await DoubtFile.open(disk, log.term)).raise(log.term)
    receiver.take()
    const received = await LogStore.open(new SideFiles(disk), { ...shape, clock, create: false }, logger)
    const { lastIndex } = received
    try {
      await keepTail(disk, received, shape)
    } finally {
      await received.close()
    }
    await receiver.commit()
    const kept = received.lastIndex - lastIndex
    logger.info({ index: lastIndex, kept }, 'damaged log replaced by a state')
  } finally {
    await receiver.close()
  }
}

/** The first peer with a state that holds the entry, and what it is. */
async function firstOffer(
  { source, link, logger }: StateFetcherOptions,
  needed: LogIndex,
): Promise<{ readonly peer: NodeId; readonly head: StateHead } | undefined> {
  for (const peer of source.peers) {
    try {
      return { peer, head: decodeHead(await link.call(peer, encodeStateCall({ type: 'wanted', needed }))) }
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
      logger.debug({ peer, error: messageOf(error) }, 'no state was offered')
    }
  }
  return undefined
}
