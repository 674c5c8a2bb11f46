/** Finds what an earlier resend has stored in a cluster below `ORIGINS_LEVEL`. Where that is uncertain, the operator decides. */
import { batchesOf } from '../../backup/export-batches.ts'
import { BrokerError } from '../../base/errors.ts'
import { checkOf, originText } from '../../broker/api/resend.ts'
import { ORIGINS_LEVEL } from '../../broker/machine/levels.ts'
import type { LegacyCluster } from './legacy.ts'
import { withoutOriginals } from './resend-entries.ts'
import type { SortedFile } from './sorted-file.ts'

/** Throws ILLEGAL_OPERATION. */
export async function recognizeRepeat(cluster: LegacyCluster, file: SortedFile): Promise<void> {
  for (const topic of file.topics.keys()) {
    for await (const line of file.messagesOf(topic)) await cluster.countLine(line)
    for await (const { stored, firstLine } of file.messagesOf(topic))
      if (await cluster.holdsUnproven(topic, stored)) throw refusal(`topic "${topic}"`, firstLine)
  }
  for (const name of file.ledgers.keys()) await checkLedger(cluster, file, name)
}

/** Equal entries are common, so they count only if the ledger has got as many since the fork as the file has. */
async function checkLedger(cluster: LegacyCluster, file: SortedFile, name: string): Promise<void> {
  const { retry } = cluster.link
  const [running, common] = [await cluster.ledger(name), file.ledgers.get(name)?.common]
  if (running === undefined || common === undefined || running.lastIndex === 0) return
  const add = (counter: string, amount: number): Promise<number> =>
    cluster.add(`repeat/${name}/${counter}`, amount)
  const isShared = (await retry(() => running.entryAt(common.index)))?.appendedAtMs === common.appendedAtMs
  for (let index = isShared ? common.index + 1 : running.firstIndex; index <= running.lastIndex; index++) {
    const entry = await retry(() => running.entryAt(index))
    if (entry !== undefined) await add(`surplus/${checkOf(entry.body)}`, 1)
  }
  // These are the batches that `resendEntries` appends. Concatenated files repeat origins.
  for await (const batch of batchesOf(file.entriesOf(name), ({ body }) => body.length)) {
    const distinct: typeof batch = []
    for (const line of batch) if ((await add(originText(line.origin), 1)) === 1) distinct.push(line)
    for (const { body } of distinct) await add(`surplus/${checkOf(body)}`, -1)
    const items = (await retry(() => withoutOriginals(running, distinct))).map(({ origin, body }) => ({
      ...origin,
      bytes: body,
    }))
    if (items.length > 0) await cluster.recognizeAppend(name, items)
  }
  for await (const line of file.entriesOf(name)) {
    if ((await add(`surplus/${checkOf(line.body)}`, 0)) < 0) continue
    if ((await cluster.wereResent(name, [line.origin])).includes(true)) continue
    if ((await retry(() => withoutOriginals(running, [line]))).length > 0)
      throw refusal(`ledger "${name}"`, line.firstLine)
  }
}

function refusal(place: string, line: number): BrokerError {
  return new BrokerError(
    'ILLEGAL_OPERATION',
    `nothing was sent: ${place} holds the content of line ${line}, and below format level ${ORIGINS_LEVEL} the cluster cannot tell whether a resend stored it. Delete the lines that were resent before, or add --allow-duplicates to store them all.`,
  )
}
