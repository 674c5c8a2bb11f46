/** VIEW_BROKER_STATS_DATA: the rates of a whole broker group, from any of its members. */
import { onCluster, onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import type { Command, Handler, Reply } from '../api.ts'
import { RemotingError } from '../codec/command.ts'
import { textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { jsonOf, withJson } from '../session/internal.ts'
import { type AdminContext, adminHandler, jsonReply } from './context.ts'
import { ALL_GETS, ALL_PUTS, type Rate, type Rates } from './rates.ts'

/** Between members: the rates of one member's own counter. */
const MEMBER_RATES = 31_500
const MEMBER_MS = 1_000
const WINDOWS = ['minute', 'hour', 'day'] as const

/** What the key of each name is. */
const NAMES: ReadonlyMap<string, 'cluster' | 'topic' | 'topic@group'> = new Map([
  ['BROKER_PUT_NUMS', 'cluster'],
  ['BROKER_GET_NUMS', 'cluster'],
  ['TOPIC_PUT_NUMS', 'topic'],
  ['TOPIC_PUT_SIZE', 'topic'],
  ['GROUP_GET_NUMS', 'topic@group'],
  ['GROUP_GET_SIZE', 'topic@group'],
  ['SNDBCK_PUT_NUMS', 'topic@group'],
])

export function statsHandlers(context: AdminContext): Handler[] {
  return [
    adminHandler(RequestCode.VIEW_BROKER_STATS_DATA, permissionsOf, (_call, command) =>
      statsData(context, command),
    ),
    {
      code: MEMBER_RATES,
      at: 'member',
      handle: (_call, command) =>
        withJson(ResponseCode.SUCCESS, windowsOf(context.rates, textField(command, 'counter'))),
    },
  ]
}

function permissionsOf(command: Command): Permission[] {
  if (NAMES.get(textField(command, 'statsName')) === 'cluster') return [onCluster('Get')]
  const [topic = '', group] = textField(command, 'statsKey').split('@')
  return [group === undefined ? onTopic(topic, 'Get') : onGroup(group, 'Get')]
}

async function statsData(context: AdminContext, command: Command): Promise<Reply> {
  const [name, key] = [textField(command, 'statsName'), textField(command, 'statsKey')]
  const form = NAMES.get(name)
  const isValid =
    form === 'cluster'
      ? key === context.clusterName
      : !/[* ]/.test(key) && form === (key.includes('@') ? 'topic@group' : 'topic')
  if (!isValid) {
    const known = [...NAMES].map((pair) => pair.join(' of ')).join(', ')
    throw new RemotingError(ResponseCode.SYSTEM_ERROR, `only these are measured: ${known}`)
  }
  const [statsMinute, statsHour, statsDay] = await ratesOf(context, name, key)
  return jsonReply({ statsMinute, statsHour, statsDay })
}

/** Message counts follow from replicated offsets. The others are counted by whichever member led, so they are added up. */
async function ratesOf({ rates, members }: AdminContext, name: string, key: string): Promise<Rate[]> {
  if (name === 'BROKER_PUT_NUMS') return windowsOf(rates, ALL_PUTS)
  if (name === 'BROKER_GET_NUMS') return windowsOf(rates, ALL_GETS)
  if (name === 'TOPIC_PUT_NUMS' || name === 'GROUP_GET_NUMS') return windowsOf(rates, key)
  const replies = await members.toMembers(
    { code: MEMBER_RATES, fields: { counter: `${name} ${key}` } },
    MEMBER_MS,
  )
  const parts = [...replies.values()]
    .filter(({ code }) => code === ResponseCode.SUCCESS)
    .map((reply) => jsonOf(reply) as Rate[])
  const total = (at: number, field: keyof Rate): number =>
    parts.reduce((sum, part) => sum + (part[at]?.[field] ?? 0), 0)
  return WINDOWS.map((_window, at) => ({ sum: total(at, 'sum'), tps: total(at, 'tps') }))
}

function windowsOf(rates: Rates, key: string): Rate[] {
  return WINDOWS.map((window) => rates.over(window, key))
}
