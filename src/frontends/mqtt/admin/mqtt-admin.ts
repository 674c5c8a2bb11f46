/** The operations of `dledger.v1.Mqtt`, on the leader. Each starts with a read barrier. */
import { checkMember, describeMembers, HomeAdmin, type Operations } from '../../../admin/home-admin.ts'
import { type Place, selectPage } from '../../../admin/list-page.ts'
import { mqttTotals, sessionBacklog } from '../../../admin/mqtt-totals.ts'
import type { LogPosition } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import { filterFault, nameFault, splitShare } from '../../../base/mqtt/names.ts'
import type { Scheduler } from '../../../base/scheduler.ts'
import { type Broker, inBatches } from '../../../broker/api/lifecycle.ts'
import { mqttMessageOf } from '../../../broker/api/messages.ts'
import { type HeldMessage, type MqttView, proposeSteps, type Session } from '../../../broker/api/mqtt.ts'
import type { ListMqttSessionsRequest, MqttCalls, MqttSession } from '../../../rpc/generated/mqtt-types.ts'
import {
  type Audience,
  audienceBacklog,
  audiencesOf,
  audienceText,
  describeAudience,
  describeContent,
  describeRetained,
  describeSession,
  describeSubscriptions,
  memberOf,
  suspendedCount,
  type SuspensionOf,
  versionOf,
} from './descriptions.ts'
import { visitRows } from '../../../admin/visit-rows.ts'

export class MqttAdmin extends HomeAdmin<MqttCalls> {
  constructor(broker: Broker, ownGroup: string, suspensionOf: SuspensionOf = () => '') {
    super('MQTT', broker.log, {
      ...sessionOperations(broker, ownGroup, suspensionOf),
      ...retainedOperations(broker),
    })
  }
}

function sessionOperations(
  { machine, log, scheduler }: Broker,
  brokerGroup: string,
  suspensionOf: SuspensionOf,
): Omit<Operations<MqttCalls>, `${string}Retained`> {
  const { mqtt } = machine
  const describe = (session: Session): MqttSession =>
    describeSession(mqtt, session, machine.now - machine.timeWithLeader, suspensionOf)
  return {
    GetSummary: async () => ({
      brokerGroup,
      ...(await mqttTotals(mqtt, scheduler)),
      members: describeMembers(mqtt.holders.values(), ({ sessions }) => sessions.size),
    }),

    async ListSessions(request) {
      checkChoice('state', request.state, ['connected', 'offline', 'suspended'])
      checkChoice('version', request.version, ['3.1', '3.1.1', '5.0'])
      checkMember(request.member, brokerGroup)
      const placeOf = (session: Session): Place | undefined =>
        isSelected(mqtt, session, request) &&
        (request.state !== 'suspended' || suspendedCount(session, suspensionOf) > 0)
          ? {
              weight: request.largestBacklogFirst ? sessionBacklog(session) : 0,
              key: session.fields.clientId,
            }
          : undefined
      const { rows, total, next } = await selectPage(
        [...mqtt.byClientId.values()],
        placeOf,
        request,
        scheduler,
      )
      return { sessions: rows.map(describe), total, next }
    },

    async GetSession({ clientId }) {
      const session = sessionOf(mqtt, clientId)
      return { session: describe(session), subscriptions: describeSubscriptions(session, suspensionOf) }
    },

    async ListFilters(request) {
      const placeOf = (audience: Audience): Place | undefined => {
        const key = audienceText(audience)
        if (!key.includes(request.contains)) return undefined
        return { weight: request.largestBacklogFirst ? audienceBacklog(audience) : 0, key }
      }
      const { rows, total, next } = await selectPage(
        audiencesOf([...mqtt.filters.values()]),
        placeOf,
        request,
        scheduler,
      )
      return { filters: rows.map(describeAudience), total, next }
    },

    async Disconnect({ clientId }) {
      const { connection } = sessionOf(mqtt, clientId).fields
      if (connection !== 0) await proposeSteps(log, [{ type: 'disconnect', connection }])
      return { wasConnected: connection !== 0 }
    },

    async DeleteSession({ clientId }) {
      await proposeSteps(log, [{ type: 'deleteSession', session: sessionOf(mqtt, clientId).id }])
      return {}
    },
  }
}

function retainedOperations({
  machine: { mqtt },
  log,
  reader,
  scheduler,
}: Broker): Pick<Operations<MqttCalls>, 'ListRetained' | 'GetRetained' | 'DeleteRetained'> {
  return {
    async ListRetained(request) {
      const held =
        request.filter === '' ? [...mqtt.held.values()] : await retainedOf(mqtt, request.filter, scheduler)
      const placeOf = ({ fields }: HeldMessage): Place | undefined =>
        fields.isWill ? undefined : { weight: 0, key: fields.name }
      const { rows, total, next } = await selectPage(held, placeOf, request, scheduler)
      return { messages: rows.map(describeRetained), total, next }
    },

    async GetRetained({ name }) {
      refuse(nameFault(name, true))
      const retained = mqtt.retained.get(name)
      if (retained === undefined) return {}
      const { position, size, tagHash } = retained.fields
      const message = mqttMessageOf(
        await reader.message({ position: position as LogPosition, size, tagHash }),
      )
      if (message === undefined) throw new BrokerError('DATA_DAMAGED', 'the log contains a malformed message')
      return { message: describeRetained(retained), ...describeContent(message) }
    },

    async DeleteRetained({ filter, dryRun }) {
      const steps = (await retainedOf(mqtt, filter, scheduler)).map(
        ({ id }) => ({ type: 'deleteRetained', message: id }) as const,
      )
      if (!dryRun) await inBatches(log, (batches) => proposeSteps(batches, steps))
      return { messages: steps.length }
    },
  }
}

function isSelected(mqtt: MqttView, session: Session, request: ListMqttSessionsRequest): boolean {
  const { clientId, user, address, connection, lost } = session.fields
  const { contains, state, member, version, subscription } = request
  return (
    (clientId.includes(contains) || user.includes(contains) || address.includes(contains)) &&
    (request.user === '' || request.user === user) &&
    (member === '' || member === memberOf(mqtt, session)) &&
    state !== (connection === 0 ? 'connected' : 'offline') &&
    (version === '' || version === versionOf(session)) &&
    (subscription === '' || session.subscriptions.has(subscription)) &&
    (!request.lostOnly || lost > 0)
  )
}

function sessionOf(mqtt: MqttView, clientId: string): Session {
  const session = mqtt.byClientId.get(clientId)
  if (session !== undefined) return session
  throw new BrokerError(
    'CLIENT_NOT_FOUND',
    `there is no MQTT session with the client id ${JSON.stringify(clientId)}`,
  )
}

async function retainedOf(
  mqtt: MqttView,
  filter: string,
  scheduler: Scheduler,
): Promise<readonly HeldMessage[]> {
  refuse(filterFault(filter))
  if (splitShare(filter).share !== '') refuse('a shared subscription has no retained messages')
  const found: HeldMessage[] = []
  await visitRows(scheduler, mqtt.retained.search(filter), (message) => {
    if (message !== undefined) found.push(message)
  })
  return found
}

function checkChoice(field: string, value: string, choices: readonly string[]): void {
  if (value !== '' && !choices.includes(value)) refuse(`the ${field} must be ${choices.join(' or ')}`)
}

function refuse(fault: string | undefined): void {
  if (fault !== undefined) throw new BrokerError('BAD_REQUEST', fault)
}
