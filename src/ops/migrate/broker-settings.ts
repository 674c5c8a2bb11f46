/** Reads the configuration of a broker, and finds the settings that applications would miss in the new cluster. */
import { BrokerError } from '../../base/errors.ts'
import { RequestCode } from '../../frontends/classic/codes.ts'
import type { Obstacle } from './obstacles.ts'
import type { Peer } from './peer.ts'

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }
/** Limits on which an application relies if its operator has raised them above RocketMQ's highest default. */
const LIMITS = [
  { name: 'timerMaxDelaySec', usual: 259_200, remedy: 'set messages.delayMsMax' },
  { name: 'transactionTimeOut', usual: 6_000, remedy: 'set transactions.checkAfterMs' },
  { name: 'transactionCheckInterval', usual: 60_000, remedy: 'set transactions.checkIntervalMs' },
  { name: 'transactionCheckMax', usual: 15, remedy: 'set transactions.checksMax' },
  {
    name: 'maxMessageSize',
    usual: 4_194_304,
    remedy: 'set messages.bodyBytesMax, and check that no producer sends more than it allows',
  },
] as const

export interface BrokerSettings {
  readonly peer: Peer
  readonly config: ReadonlyMap<string, string>
}

export function differentSettings(old: BrokerSettings, target: BrokerSettings): Obstacle[] {
  const differs = (name: string, remedy: string, usual?: number): Obstacle => ({
    kind: 'settings',
    text: `${name} is "${old.config.get(name)}" on ${old.peer.name} and "${target.config.get(name) ?? usual}" in ${target.peer.name}: ${remedy}`,
  })
  const found = LIMITS.filter(
    ({ name, usual }) => Number(old.config.get(name)) > Math.max(usual, Number(target.config.get(name) ?? 0)),
  ).map(({ name, remedy, usual }) => differs(name, remedy, usual))
  if (delayLevelsOf(old).join() !== delayLevelsOf(target).join())
    found.push(differs('messageDelayLevel', 'set remoting.delayLevels on every member'))
  return found
}

export async function settingsOf(peer: Peer): Promise<BrokerSettings> {
  const { body } = await peer.call({ code: RequestCode.GET_BROKER_CONFIG })
  const lines = [...body.toString().matchAll(/^(\w+)=(.*)$/gm)]
  return { peer, config: new Map(lines.map(([, key = '', value = '']) => [key, value.trim()])) }
}

/** In milliseconds. Throws BAD_REQUEST. */
export function delayLevelsOf({ peer, config }: BrokerSettings): number[] {
  const levelsMs = (config.get('messageDelayLevel') ?? '')
    .split(/\s+/)
    .map((level) => Math.round(Number(level.slice(0, -1)) * (UNIT_MS[level.slice(-1)] ?? Number.NaN)))
  if (levelsMs.every((ms) => Number.isSafeInteger(ms))) return levelsMs
  throw new BrokerError('BAD_REQUEST', `${peer.name} reports an invalid messageDelayLevel`)
}
