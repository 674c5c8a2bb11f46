/** The entry point of the front end for `apache.rocketmq.v2`: the messaging service and the admin service. */
import { lookup } from 'node:dns/promises'
import { assert } from '../../base/assert.ts'
import { problemsWith } from '../../base/health/problems.ts'
import type { CheckRelay } from '../../broker/api/delivery.ts'
import { clusterOf } from '../../core/cluster-wide.ts'
import type { Core } from '../../core/core.ts'
import type { FrontEnd } from '../../core/front-end.ts'
import { CLIENT_CALL, REFERENCES_CALL } from './legacy/client-call.ts'
import { ClusterCheckRelay } from '../../routing/groups/check-back.ts'
import { addressOf } from '../../routing/peer-link.ts'
import { ProducerRelay } from '../../routing/producer-relay.ts'
import type { RunHere } from '../../routing/router.ts'
import type { Method } from '../../rpc/service.ts'
import { accessPoint } from './access-point.ts'
import { serveForwarded } from './access/forwarded-access.ts'
import { messagingRules } from './access/messaging-rules.ts'
import { nameCheck } from './access/name-check.ts'
import { apacheAdminRules } from './admin/access-rules.ts'
import { clusterWideApache } from './admin/cluster-calls.ts'
import { ApacheAdmin } from './admin/service.ts'
import { runLeaderCall } from './legacy/old-followers.ts'
import type { LeaderContext } from '../../messaging/leader-context.ts'
import { MemberRoutes } from './member-routes.ts'
import { isolateNamespaces, watchNamespaces } from './namespace/namespaces.ts'
import { SharedNames } from './namespace/shared-names.ts'
import { Proxy } from './proxy.ts'
import { deliveringCluster } from './receive/delivering-cluster.ts'
import { apacheRefusal, UNDECODED_PATHS } from './request-checks.ts'
import { admitRoutedSend } from './send/send-quotas.ts'
import { localClients } from './session/local-clients.ts'
import { clientAddresses } from '../../routing/standby-clients.ts'
import { receiveCharger, waitsForMessages } from './access/receive-shares.ts'

export function proxyFrontEnd(core: Core): FrontEnd {
  const { config, broker, access, links, routes, quotas, clock, logger } = core
  const context = leaderContextOf(core)
  const proxy: Proxy = new Proxy({
    groups: { links, routes },
    consumerGroupPeers: broker.names.peers,
    access,
    quotas,
    waitingReceives: core.waitingReceives,
    cluster: deliveringCluster({
      ...core,
      context,
      release: (head, handles) => proxy.release(head, handles),
    }),
    context,
    logger: logger.child({ part: 'proxy' }),
  })
  const charge = receiveCharger(core.waitingReceives, access)
  // Runs forwarded calls. The proxy charges the receives of this member's own clients.
  const runHere: RunHere = (head, request, signal) =>
    waitsForMessages(head)
      ? charge(head, request, () => runLeaderCall(context, head, request, signal))
      : runLeaderCall(context, head, request, signal)
  core.calls.serve(CLIENT_CALL, ({ head, request }, signal) => runHere(head, request, signal))
  core.calls.serve(REFERENCES_CALL, ({ head, request }, signal) =>
    runHere({ ...head, acceptsReferences: true }, request, signal),
  )
  serveForwarded(core.forwarded, access, (head, request, signal, from) =>
    head.method === 'sendMessage' && quotas.isAnySet && broker.log.leading
      ? admitRoutedSend(core, from, request, signal).then(() => runHere(head, request, signal))
      : runHere(head, request, signal),
  )
  const relay = checkRelayOf(core, proxy)
  const sharedNames = new SharedNames(clock, logger.child({ part: 'namespaces' }))
  return {
    grpc: {
      names: ['apache.rocketmq.v2.MessagingService', 'apache.rocketmq.v2.Admin'],
      methods: [...withMemberRoutes(core, proxy.methods), ...adminMethods(core, proxy, context.storeHost)],
      rules: new Map([...messagingRules(), ...apacheAdminRules()]),
      checkNames: nameCheck(access, config.namespaces.isolate),
      checks: { exempt: new Set(UNDECODED_PATHS), reply: apacheRefusal },
      withNamespaces: (methods) =>
        config.namespaces.isolate ? isolateNamespaces(methods) : watchNamespaces(methods, sharedNames),
      routingPaths: proxy.methods.map(({ path }) => path),
    },
    clients: localClients(proxy, core.ownId, clock),
    // Takes every transaction that no later front end claims.
    checkRelay: () => relay,
    facts: () => ({ securityNotes: problemsWith('shared-names', sharedNames.notes()) }),
    catalogChanged: () => proxy.catalogChanged(),
    disconnect: () => proxy.endPolls(),
    close: () => proxy.close(),
  }
}

function withMemberRoutes(
  { config, members, ownId, clock }: Core,
  methods: readonly Method[],
): readonly Method[] {
  // The PROXY protocol makes a connection through a load balancer look direct.
  if (config.routes?.listMembers !== true || (config.proxyProtocol?.from.length ?? 0) > 0) return methods
  const resolve = async (host: string): Promise<string[]> =>
    (await lookup(host, { all: true })).map(({ address }) => address)
  const routes = new MemberRoutes({ ownId, members: () => clientAddresses(members.members), resolve, clock })
  return methods.map((method) => routes.wrap(method))
}

function leaderContextOf(core: Core): LeaderContext {
  const { config, broker, admin, members } = core
  const own = config.members.find((member) => member.id === config.id)
  assert(own !== undefined, 'a validated endpoint is host:port', { id: config.id })
  const createTopic = (name: string): Promise<unknown> => admin.broker.createDefaultTopic(name)
  return {
    operations: broker.operations,
    offsets: broker.queueReads,
    deadLetters: broker.deadLetters,
    deliveryMask: broker.deliveryMask,
    lite: broker.lite,
    watchers: broker.receivers.watchers,
    deliveries: core.deliveries,
    view: broker.machine,
    budget: core.overload.budget,
    clock: broker.clientClock,
    now: () => broker.storeTime(),
    storeHost: own.client,
    brokerName: config.group,
    get delayMsMax() {
      return broker.settings.value('messages.delayMsMax')
    },
    get checkAfterMs() {
      return broker.settings.value('transactions.checkAfterMs')
    },
    advertised: () =>
      accessPoint(
        clientAddresses(members.members)
          .filter(({ isActive }) => isActive)
          .map(({ client }) => addressOf(client)),
      ),
    get createTopic() {
      return broker.settings.isOn('topics.autoCreate') ? createTopic : null
    },
  }
}

function checkRelayOf({ members, calls, links, access }: Core, { commands }: Proxy): CheckRelay {
  return new ClusterCheckRelay({
    links,
    local: new ProducerRelay({
      members: () => members.members.map(({ id }) => id),
      isStandby: (id) => members.hasStandby(id),
      commands,
      calls,
    }),
    isEnforcing: () => access.mode === 'enforce',
  })
}

function adminMethods(core: Core, proxy: Proxy, address: string): readonly Method[] {
  const { config, broker, admin, queries, clock } = core
  const service = new ApacheAdmin({
    broker,
    brokerAdmin: admin.broker,
    proxy,
    queries: queries.queries,
    queryAdmin: queries.admin,
    clients: admin.clients,
    setLogLevel: core.process.setLogLevel,
    clock,
    cluster: config.cluster,
    brokerName: config.group,
    address,
  })
  return clusterWideApache(service.methods(), (context) => clusterOf(core, context))
}
