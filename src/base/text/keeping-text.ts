/** The sentences for a preview of how a setting affects kept messages. Pure. */
import { bytesText } from './byte-text.ts'

/** As `KeepingEffect` in settings.proto. */
interface Effect {
  readonly owner: string
  readonly topic: string
  readonly keptBytes: number
  readonly overrunBytes: number
  readonly releasedMessages: number
  readonly unconsumedMessages: number
  readonly uncoveredMessages: number
}

const OWNERS: Readonly<Record<string, string>> = {
  ledgers: 'the ledgers',
  mqtt: 'the wills and retained messages of MQTT',
}

export function keepingWarnings(effects: readonly Effect[]): string[] {
  return effects.flatMap((effect) => {
    const { keptBytes, overrunBytes, releasedMessages, unconsumedMessages, uncoveredMessages } = effect
    const owner = OWNERS[effect.owner] ?? `topic ${effect.topic}`
    return [
      overrunBytes > 0 &&
        `${owner} would keep ${bytesText(keptBytes)}, which does not fit the quota for kept data: new messages would be refused there until it does`,
      releasedMessages > 0 &&
        `${owner} would stop keeping ${messagesText(releasedMessages)} (${unconsumedMessages} unconsumed), which retention may then delete`,
      uncoveredMessages > 0 &&
        `the retention of ${owner} would not cover ${messagesText(uncoveredMessages)} that it has already released`,
    ].filter((sentence) => sentence !== false)
  })
}

function messagesText(count: number): string {
  return `${count} message${count === 1 ? '' : 's'}`
}
