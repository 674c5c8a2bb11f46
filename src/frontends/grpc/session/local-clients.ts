/** The gRPC clients of this member, as administration lists and queries them. */
import type { LocalClients } from '../../../admin/client-admin.ts'
import type { Clock } from '../../../base/ports.ts'
import { ClientType, Language } from '../../../rpc/generated/apache-enums.ts'
import type { ConnectedClient } from '../../../rpc/generated/clients-types.ts'
import type { ClientCommands } from './client-commands.ts'
import type { ClientSessions, Session } from './client-sessions.ts'
import type { StreamlessConsumers } from './streamless-consumers.ts'

const KINDS: Readonly<Record<number, string>> = {
  [ClientType.PRODUCER]: 'producer',
  [ClientType.PUSH_CONSUMER]: 'push',
  [ClientType.SIMPLE_CONSUMER]: 'simple',
  [ClientType.PULL_CONSUMER]: 'pull',
  [ClientType.LITE_PUSH_CONSUMER]: 'lite push',
  [ClientType.LITE_SIMPLE_CONSUMER]: 'lite simple',
}

const LANGUAGES = new Map<number, string>(Object.entries(Language).map(([name, number]) => [number, name]))

/** Adapts the proxy's sessions on member `memberId` to the `LocalClients` interface of administration. */
export function localClients(
  {
    sessions,
    commands,
    streamless: { own, others },
  }: {
    readonly sessions: ClientSessions
    readonly commands: ClientCommands
    readonly streamless: StreamlessConsumers
  },
  memberId: number,
  clock: Clock,
): LocalClients {
  // The short streams on which our own consumers send their settings would list them twice.
  const listed = (): Session[] =>
    [...sessions.all()].filter(
      ({ caller, settings }) => caller.isOwn !== true || settings.subscription === undefined,
    )
  const targetOf = (clientId: string): Pick<LocalClients, 'stack' | 'verify' | 'reconnect'> =>
    sessions.ofClient(clientId) === undefined && own.ids().includes(clientId) ? own : commands
  const counted = (): ConnectedClient[] => [
    ...listed().map((session) => connectedClient(session, memberId, clock.mono())),
    ...own.list(),
  ]
  return {
    type: 'local',
    list: () => [...counted(), ...others.list()],
    counted,
    ids: () => [...listed().map(({ caller }) => caller.clientId), ...own.ids()],
    stack: (clientId) => targetOf(clientId).stack(clientId),
    verify: (clientId, message) => targetOf(clientId).verify(clientId, message),
    reconnect: (clientId) => targetOf(clientId).reconnect(clientId),
    unsubscribeLite: (clientId, liteTopic) => commands.unsubscribeLite(clientId, liteTopic),
  }
}

/** Describes a session as of the member's monotonic time `mono`. */
export function connectedClient(session: Session, memberId: number, mono: number): ConnectedClient {
  const { caller, peer, settings } = session
  const { subscription, publishing, userAgent } = settings
  const language = LANGUAGES.get(userAgent?.language ?? 0)
  return {
    clientId: caller.clientId,
    kind: KINDS[settings.clientType ?? 0] ?? (subscription === undefined ? 'producer' : 'push'),
    language: userAgent?.language ? (language ?? '') : caller.language,
    version: userAgent?.version || caller.clientVersion,
    address: peer,
    hostname: userAgent?.hostname ?? '',
    memberId,
    group: subscription?.group?.name ?? '',
    subscriptions: (subscription?.subscriptions ?? []).map(({ topic, expression }) => ({
      topic: topic?.name ?? '',
      expressionType: expression?.type ?? 0,
      expression: expression?.expression ?? '',
    })),
    topics: subscription === undefined ? (publishing?.topics ?? []).map(({ name }) => name) : [],
    connectedMs: Math.round(mono - session.connectedMono),
    silentMs: Math.round(mono - session.heardMono),
    liteTopics: [],
    liteTopicCount: 0,
  }
}
