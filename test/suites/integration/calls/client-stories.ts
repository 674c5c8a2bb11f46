/** What a client says on its stream, and what it is asked there. */
import type { ClientDuplexStream } from '@grpc/grpc-js'
import { expect } from 'vitest'
import { sleep, WAIT } from '../../../../harness/wait.ts'
import { until } from '../../../../jepsen-like/workloads/official-client.ts'
import type { Answer, Caller } from './caller.ts'
import { APACHE_ADMIN, bodies, MESSAGING, newGroup, newTopic, received, type Story, send } from './story.ts'

const CLIENTS = 'dledger.v1.Clients'
const PUSH = 2
const OK = 20_000
const FAILED = 60_000

/** A push consumer of which only the stream exists. It answers what it is asked. */
export class Stream {
  readonly commands: Answer[] = []
  readonly #open: () => void
  #stream!: ClientDuplexStream<object, Answer>

  constructor(calls: Caller, topic: string, group: string, clientType = PUSH) {
    this.#open = () => this.#connect(calls, topic, group, clientType)
    this.#open()
  }

  /**
   * Replaces the stream, as a client does when it has ended. A member ends all streams when it has no leader for two
   * election timeouts, which a busy machine can cause.
   */
  async reopen(): Promise<void> {
    this.#stream.removeAllListeners('data').cancel()
    this.commands.length = 0
    this.#open()
    await this.next('settings')
  }

  #connect(calls: Caller, topic: string, group: string, clientType: number): void {
    this.#stream = calls.open(`${MESSAGING}/Telemetry`)
    this.#stream.on('error', () => undefined)
    this.#stream.on('data', (command: Answer) => this.#answer(command))
    this.#stream.write({
      settings: {
        clientType,
        userAgent: { language: 1, version: '5.2.1', platform: 'test', hostname: 'a-host' },
        requestTimeout: { seconds: 3, nanos: 0 },
        subscription: {
          group: { name: group },
          subscriptions: [{ topic: { name: topic }, expression: { type: 1, expression: 'red || blue' } }],
        },
      },
    })
  }

  /** Waits for a command and takes it. Of several that arrived together, the latest counts. */
  async next(name: string): Promise<Answer> {
    const isHere = (): boolean => this.commands.some(({ command }) => command === name)
    await until(`${name} comes`, WAIT.timeout, () => Promise.resolve(isHere()))
    return this.commands.splice(0).findLast(({ command }) => command === name)[name]
  }

  end(): void {
    this.#stream.end()
  }

  #answer(command: Answer): void {
    this.commands.push(command)
    const status = { code: OK, message: '' }
    if (command.command === 'printThreadStackTraceCommand') {
      const { nonce } = command.printThreadStackTraceCommand
      this.#stream.write({ status, threadStackTrace: { nonce, threadStackTrace: 'main: waits' } })
    }
    if (command.command === 'verifyMessageCommand') {
      const { nonce } = command.verifyMessageCommand
      const failed = { code: FAILED, message: 'tried in vain' }
      this.#stream.write({ status: failed, verifyMessageResult: { nonce } })
    }
  }
}

const streams: Story = {
  claim: 'a client is listed everywhere as its stream tells it, and is asked over it from any member',
  covers: [
    `${MESSAGING}/Telemetry`,
    `${CLIENTS}/List`,
    `${CLIENTS}/Stack`,
    `${CLIENTS}/Verify`,
    `${CLIENTS}/Reconnect`,
    `${APACHE_ADMIN}/PrintThreadStackTrace`,
    `${APACHE_ADMIN}/VerifyMessage`,
    `${APACHE_ADMIN}/ListConsumerConnection`,
    `${APACHE_ADMIN}/DescribeSubscription`,
    `${APACHE_ADMIN}/GetConsumerRunningInfo`,
    `${APACHE_ADMIN}/GetProxyRuntimeStats`,
  ],
  act: async (calls, { first }) => {
    const [topic, group] = ['streamed', 'streamers']
    await newTopic(calls, topic)
    await newGroup(calls, group)
    const { messageId } = await send(calls, topic, { body: 'shown' })
    const stream = new Stream(calls, topic, group)
    await stream.next('settings')
    const { clientId } = calls
    return async (after) => {
      await stream.reopen()
      const expression = { type: 1, expression: 'red || blue' }
      const { clients } = await after.ask(`${CLIENTS}/List`, { group })
      expect(clients).toMatchObject([
        {
          clientId,
          kind: 'push',
          language: 'JAVA',
          version: '5.2.1',
          hostname: 'a-host',
          memberId: first.id,
          subscriptions: [{ topic, expressionType: 1, expression: 'red || blue' }],
        },
      ])
      const asked = { group: { name: group }, clientId }
      const connected = await after.ask(`${APACHE_ADMIN}/ListConsumerConnection`, asked)
      expect(connected.clientInfo).toMatchObject([{ clientId, language: 'JAVA', hostname: 'a-host' }])
      const running = await after.ask(`${APACHE_ADMIN}/GetConsumerRunningInfo`, asked)
      expect(running.consumerRunningInfo.subscriptions).toEqual({ [topic]: expression })
      const { consumers } = await after.ask(`${APACHE_ADMIN}/GetProxyRuntimeStats`, {})
      expect(consumers).toBeGreaterThan(0)

      const { text } = await after.ask(`${CLIENTS}/Stack`, { clientId })
      expect(text).toBe('main: waits')
      await stream.next('printThreadStackTraceCommand')
      const traced = await after.ask(`${APACHE_ADMIN}/PrintThreadStackTrace`, asked)
      expect(traced.threadStackTrace).toBe('main: waits')
      await stream.next('printThreadStackTraceCommand')

      const place = { clientId, topic, queueId: 0, offset: 0 }
      const failed = { code: FAILED, message: 'tried in vain' }
      expect(await after.ask(`${CLIENTS}/Verify`, place)).toMatchObject(failed)
      expect(bodies([(await stream.next('verifyMessageCommand')).message])).toEqual(['shown'])
      const verify = { ...asked, topic: { name: topic }, messageId }
      const { status } = await after.askAnyway(`${APACHE_ADMIN}/VerifyMessage`, verify)
      expect(status).toMatchObject(failed)
      expect(bodies([(await stream.next('verifyMessageCommand')).message])).toEqual(['shown'])
      await after.ask(`${CLIENTS}/Reconnect`, { clientId })
      await stream.next('reconnectEndpointsCommand')

      // The group reads the topic from its first receive on; nothing that was tried counts for it.
      expect(bodies(await received(after, topic, group))).toEqual(['shown'])
      const described = await after.ask(`${APACHE_ADMIN}/DescribeSubscription`, asked)
      expect(described.clientSubscriptionInfo).toMatchObject([
        { clientInfo: { clientId }, subscriptionInfo: { expression, online: true } },
        { clientInfo: { clientId: after.clientId }, subscriptionInfo: { online: true } },
      ])
      stream.end()
      // The client without a stream stays listed, because it holds a message.
      await expect
        .poll(async () => (await after.ask(`${CLIENTS}/List`, { group })).clients, WAIT)
        .toMatchObject([{ clientId: after.clientId, isSessionless: true }])
    }
  },
}

const beats: Story = {
  claim: 'a heartbeat is heard by the member that has the stream, and everybody sees it',
  covers: [`${MESSAGING}/Heartbeat`],
  act: async (calls) => {
    const [topic, group] = ['beaten', 'beaters']
    await newTopic(calls, topic)
    await newGroup(calls, group)
    const stream = new Stream(calls, topic, group)
    await stream.next('settings')
    return async (after) => {
      await stream.reopen()
      const silentMs = async (): Promise<number> =>
        (await after.ask(`${CLIENTS}/List`, { group })).clients[0].silentMs
      await sleep(1_500)
      expect(await silentMs()).toBeGreaterThanOrEqual(1_500)
      const beatMs = performance.now()
      await calls.ask(`${MESSAGING}/Heartbeat`, { group: { name: group }, clientType: PUSH })
      expect(await silentMs()).toBeLessThan(performance.now() - beatMs + 500)
      stream.end()
    }
  },
}

const goodbye: Story = {
  claim: 'what a client held that said goodbye comes to the next one at once',
  covers: [`${MESSAGING}/NotifyClientTermination`],
  act: async (calls) => {
    const [topic, group] = ['inherited', 'heirs']
    await newTopic(calls, topic)
    await newGroup(calls, group)
    await send(calls, topic, { body: 'heirloom' })
    expect(await received(calls, topic, group)).toHaveLength(1)
    await calls.ask(`${MESSAGING}/NotifyClientTermination`, { group: { name: group } })
    return async (after) => {
      expect(bodies(await received(after, topic, group))).toEqual(['heirloom'])
    }
  },
}

/** The stories of clients and their streams. */
export const CLIENT_STORIES: readonly Story[] = [streams, beats, goodbye]
