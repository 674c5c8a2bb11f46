/** Spring Boot and Camel over Qpid JMS. Each scenario is a method of applications/Applications.java. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runCli } from '../../../../harness/clients/cli.ts'
import { runTool } from '../../../../harness/java.ts'
import { eventually } from '../../../../harness/wait.ts'
import type { Broker } from './brokers.ts'
import { type Program, Site } from './site.ts'

/** The claim, the method and its result. */
const SCENARIOS = [
  ['a listener answers a request', 'request', 'PING'],
  ['a back-off carries every order through an outage', 'outage', '20'],
  ['a message that always fails arrives in DLQ', 'deadLetter', 'poison'],
  ['a send works after an oversized one', 'oversized', 'small'],
  ['an urgent message overtakes a backlog', 'priority', 'urgent'],
  ['one connection carries 400 sessions', 'sessions', '400'],
  ['wildcards and ADDRESS::QUEUE each get a copy', 'artemisAddresses', '[news, news, news, news]'],
  ['Camel splits a file into 5,000 sends of one transaction', 'camelSplit', '5000'],
  ['Camel forwards a failed message with its stack trace', 'camelFailure', 'true'],
  ['Camel gets a reply through a temporary and a shared queue', 'camelRequest', '[PING, PING]'],
]

/** Artemis does not mark a released message as redelivered, and has its own address forms. */
const WITHOUT_CONTROL = [
  ['a listener that throws under AUTO_ACKNOWLEDGE sees a redelivery', 'listenerThrows', '[false, true]'],
  [
    "ActiveMQ's prefixes, wildcard and virtual topics each get a copy",
    'activeMqAddresses',
    '[news, news, news, news]',
  ],
]

export function jmsScenarios(broker: () => Broker, isControl: boolean): void {
  describe.each(['caching', 'pooled'])('Spring Boot with the %s connection factory', (pool) => {
    let site: Site
    let application: Program
    beforeAll(async () => {
      site = new Site()
      application = await site.startJava('Applications', { pool, url: await urlOf(site, broker()) })
      await application.prints(/^ready/m)
      const { profile } = broker()
      if (profile === undefined) return
      await eventually(() =>
        runCli(['group', 'update', `JMS_QUEUE_paced|2E${pool}`, '--backoff=2s', '--profile', profile]),
      )
    })
    afterAll(() => site.close())

    test.each(isControl ? SCENARIOS : [...SCENARIOS, ...WITHOUT_CONTROL])('%s', async (_, method, result) => {
      application.input(method)
      expect(await application.prints(new RegExp(`^${method}: (.*)\n`, 'm'))).toBe(result)
    })
  })
}

async function urlOf(site: Site, { amqpPort, login }: Broker): Promise<string> {
  if (login === undefined) return `amqp://127.0.0.1:${amqpPort}`
  const store = site.path('trust.p12')
  await runTool('keytool', [
    '-importcert',
    '-noprompt',
    '-file',
    login.ca,
    '-keystore',
    store,
    '-storepass',
    'public',
  ])
  const trust = `transport.trustStoreLocation=${store}&transport.trustStorePassword=public`
  return `amqps://127.0.0.1:${amqpPort}?jms.username=${login.user}&jms.password=${login.password}&${trust}`
}
