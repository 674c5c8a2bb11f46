/** Stops a resend that may repeat an earlier one in a cluster below `ORIGINS_LEVEL`. Equal content proves nothing, so the operator decides. */
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import { checkOf, originText } from '../../broker/api/resend.ts'
import { ORIGINS_LEVEL } from '../../broker/machine/levels.ts'
import type { LegacyCluster } from './legacy.ts'
import { withoutOriginals } from './resend-entries.ts'
import type { SortedFile } from './sorted-file.ts'

/** Throws ILLEGAL_OPERATION. */
export async function refusePossibleRepeat(cluster: LegacyCluster, file: SortedFile): Promise<void> {
  for (const topic of file.topics.keys())
    for (const lines of [file.messagesOf(topic), file.relayedOf(topic)])
      for await (const { stored, firstLine } of lines)
        if (await cluster.holdsUnproven(topic, stored)) throw refusal(`topic "${topic}"`, firstLine)
  for (const name of file.ledgers.keys()) await checkLedger(cluster, file, name)
}

/** Equal entries are common, so they count only if the ledger has got as many since the fork as the file has. */
async function checkLedger(cluster: LegacyCluster, file: SortedFile, name: string): Promise<void> {
  const { scratch, retry } = cluster.link
  const [running, common] = [await cluster.ledger(name), file.ledgers.get(name)?.common]
  if (running === undefined || common === undefined) return
  const add = async (counter: string, amount: number): Promise<number> => {
    const key = utf8(`~repeat/${name}/${counter}`)
    const sum = Number(utf8Text((await scratch.get(key)) ?? new Uint8Array())) + amount
    await scratch.batch([{ key, value: utf8(String(sum)) }])
    return sum
  }
  const isShared = (await retry(() => running.entryAt(common.index)))?.appendedAtMs === common.appendedAtMs
  for (let index = isShared ? common.index + 1 : running.firstIndex; index <= running.lastIndex; index++) {
    const entry = await retry(() => running.entryAt(index))
    if (entry !== undefined) await add(`surplus/${checkOf(entry.body)}`, 1)
  }
  // Concatenated files repeat origins.
  for await (const { origin, body } of file.entriesOf(name))
    if ((await add(originText(origin), 1)) === 1) await add(`surplus/${checkOf(body)}`, -1)
  for await (const line of file.entriesOf(name)) {
    if ((await add(`surplus/${checkOf(line.body)}`, 0)) < 0) continue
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
