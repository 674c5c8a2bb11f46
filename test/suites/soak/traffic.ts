/** The flows of a soak, with their topics and their user. */
import { Flow, type FlowOptions, SMALL_BYTES } from './flow.ts'
import type { Plan } from './plan.ts'
import { amqp, changingSubscriptions, classic, grpc, http, mqtt } from './protocols.ts'
import { replicas } from './replicas.ts'
import { type Run, WAIT_MS_MAX } from './run.ts'
import type { Member, Site } from './site.ts'
import { javaClassic, javaGrpc } from './stock-clients.ts'

const SESSION_MS = 30_000
const DELAY_MS = 20_000
/** The values of `apache.rocketmq.v2.MessageType`. */
const TOPIC_TYPES = { normal: 1, delay: 3 } as const

export async function startTraffic(run: Run, site: Site, plan: Plan): Promise<Flow[]> {
  await site.cli('user create app --save', site.path('app.yaml'))
  const flows = flowsOf(run, site, plan)
  const { admin } = site.lasting[0] as Member
  const create = async ({ options: { topic: name, protocol } }: Flow): Promise<void> => {
    if (protocol === amqp) return void (await site.cli(`amqp queue create ${name}`))
    if (protocol === replicas) return void (await site.cli(`ledger create ${name}`))
    const messageType = name === 'delayed' ? TOPIC_TYPES.delay : TOPIC_TYPES.normal
    await admin.call('CreateTopic', { name, queueCount: 1, messageType }, WAIT_MS_MAX)
    if (protocol !== mqtt) await admin.call('CreateGroup', { name }, WAIT_MS_MAX)
    if (name === 'kept' || name === 'resubscribed') await site.cli(`topic update ${name} --keep-unconsumed`)
  }
  await Promise.all([site.cli('acl set app Topic:* Group:* --actions Pub,Sub'), ...flows.map(create)])
  for (const flow of flows) flow.start().catch(run.abort)
  return flows
}

/** Each protocol has two flows, because some leaks need many connections, and others end with their connection. */
function flowsOf(run: Run, site: Site, plan: Plan): Flow[] {
  const flow = (options: Pick<FlowOptions, 'topic' | 'protocol'> & Partial<FlowOptions>): Flow =>
    new Flow(run, {
      user: site.credentials('app'),
      caPath: site.path('ca.crt'),
      members: site.members,
      sessionMs: SESSION_MS,
      burstEveryMs: 10_000,
      bodyBytes: SMALL_BYTES,
      heldMs: 0,
      ...options,
    })
  const plain = Object.entries({ grpc: grpc(), classic, http, mqtt, amqp }).flatMap(
    ([name, protocol], at) => {
      // The home group stores all messages of MQTT and AMQP, and its log should not turn over much faster than the other.
      const bodyBytes = protocol === mqtt || protocol === amqp ? plan.bodyBytes / 4 : plan.bodyBytes
      const common = { protocol, bodyBytes, burstEveryMs: 4_000 }
      const members = [site.lasting[at % site.lasting.length] as Member]
      return [
        flow({ ...common, topic: `${name}-lasting`, members, sessionMs: Infinity }),
        flow({ ...common, topic: `${name}-roaming` }),
      ]
    },
  )
  // The consumer of the kept messages returns when the oldest has waited long enough, and reads the whole backlog.
  let backlogEndMs = 0
  const isConsuming = (): boolean => {
    if (!kept.isSending || kept.arrivals.missing(run.nowMs - plan.keptMs).length > 0) backlogEndMs = run.nowMs
    return kept.arrivals.missing(backlogEndMs).length > 0
  }
  const kept: Flow = flow({ topic: 'kept', protocol: grpc({ isConsuming }), heldMs: plan.keptMs })
  const admin = { user: site.credentials('admin'), burstEveryMs: 4_000 }
  const stock = { sessionMs: Infinity, burstEveryMs: 2_000 }
  return [
    ...plain,
    flow({ ...stock, topic: 'java-grpc', protocol: javaGrpc(run, site) }),
    flow({ ...stock, topic: 'java-classic', protocol: javaClassic(run, site) }),
    flow({ ...admin, topic: 'resubscribed', protocol: changingSubscriptions(), sessionMs: SESSION_MS / 3 }),
    flow({
      ...admin,
      topic: 'replicas-lasting',
      protocol: replicas,
      members: site.lasting,
      sessionMs: Infinity,
    }),
    flow({ ...admin, topic: 'replicas-roaming', protocol: replicas }),
    kept,
    flow({ topic: 'delayed', protocol: grpc({ delayMs: DELAY_MS }), heldMs: DELAY_MS }),
    flow({ topic: 'retried', protocol: grpc({ attemptMin: 2 }), heldMs: DELAY_MS }),
  ]
}
