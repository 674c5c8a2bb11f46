/** `dledger.v1.Amqp`: what an operator changes stays changed under the next leader. */
import { expect, vi } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import {
  connectApplication,
  durableTopic,
  openConsumer,
  sendTexts,
} from '../../../support/clients/amqp-application.ts'
import type { Story } from './story.ts'

const AMQP = 'dledger.v1.Amqp'

const subscriptions: Story = {
  claim:
    'a disconnected AMQP client keeps its queue and its subscription, and a deleted subscription is gone',
  covers: [
    'GetSummary',
    'ListConnections',
    'GetConnection',
    'ListQueues',
    'ListSubscriptions',
    'Disconnect',
    'DeleteSubscription',
  ].map((name) => `${AMQP}/${name}`),
  act: async (calls, { second }) => {
    const connection = await connectApplication(second, 'billing')
    for (const name of ['deleted', 'kept']) await openConsumer(connection, name, durableTopic('jms.prices'))
    await openConsumer(connection, 'work', { address: 'jms.work' })
    await sendTexts(connection, 'jms.work', 'one')
    const [deleted] = (await calls.ask(`${AMQP}/ListSubscriptions`, {})).subscriptions
    await calls.ask(`${AMQP}/DeleteSubscription`, { id: deleted?.id ?? 0 })
    const id = (await calls.ask(`${AMQP}/ListConnections`, {})).connections[0]?.id ?? 0
    expect((await calls.ask(`${AMQP}/GetConnection`, { id })).links).toMatchObject([
      { subscription: 'kept' },
      { mode: 'queue' },
    ])
    await calls.ask(`${AMQP}/Disconnect`, { id })
    await vi.waitFor(() => expect(connection.is_open()).toBe(false), WAIT)
    return async (after) => {
      expect(await after.ask(`${AMQP}/GetSummary`, {})).toMatchObject({ connections: 0, subscriptions: 1 })
      expect((await after.ask(`${AMQP}/ListSubscriptions`, {})).subscriptions).toMatchObject([
        { name: 'kept' },
      ])
      expect((await after.ask(`${AMQP}/ListQueues`, {})).queues).toMatchObject([
        { address: 'jms.work', backlog: 1 },
      ])
    }
  },
}

export const AMQP_STORIES: readonly Story[] = [subscriptions]
