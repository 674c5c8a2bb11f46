/** The calls of `client.admin`. */
import type { Run } from '../run.ts'
import { connectClient, untyped } from './client.ts'

export async function observeAdmin(run: Run): Promise<void> {
  const { member } = await run.startBroker()
  const client = await connectClient(run, member.endpoint)
  const { admin } = client
  const calls: Readonly<Record<string, () => Promise<unknown>>> = {
    'create a topic': () => admin.createTopic('orders'),
    'create the topic again': () => admin.createTopic('orders'),
    'create the topic with other settings': () => admin.createTopic('orders', { queues: 2 }),
    'create a FIFO topic': () => admin.createTopic('ordered', { type: 'FIFO', queues: 1 }),
    'a bad topic name': () => admin.createTopic('a b'),
    'a topic name of 128 characters': () => admin.createTopic('a'.repeat(128)),
    'no queue': () => admin.createTopic('none', { queues: 0 }),
    'an unknown type': () => admin.createTopic('odd', { type: untyped('ABSENT') }),
    'create a group': () => admin.createGroup('billing', { attemptsMax: 3, backoffMs: [1_000] }),
    'create the group with other settings': () => admin.createGroup('billing', { fifo: true }),
    'no attempt': () => admin.createGroup('none', { attemptsMax: 0 }),
    'an empty backoff': () => admin.createGroup('hasty', { backoffMs: [] }),
    subscribe: () => admin.createSubscription('billing', 'orders', { from: 'earliest' }),
    'subscribe again': () => admin.createSubscription('billing', 'orders'),
    'subscribe from another start': () => admin.createSubscription('billing', 'orders', { from: 'latest' }),
    'subscribe to an absent topic': () => admin.createSubscription('billing', 'absent'),
    'subscribe a new group to a FIFO topic': () =>
      admin.createSubscription('settlement', 'ordered', { from: new Date(1_000) }),
    send: () => client.send('orders', { body: 'a' }),
    'describe the topic': () => admin.describeTopic('orders'),
    'describe an absent topic': () => admin.describeTopic('absent'),
    'describe the group': () => admin.describeGroup('billing'),
    'describe the new group': () => admin.describeGroup('settlement'),
    'describe an absent group': () => admin.describeGroup('absent'),
    'describe the subscription': () => admin.describeSubscription('billing', 'orders'),
    'describe an absent subscription': () => admin.describeSubscription('billing', 'ordered'),
    'the lag': () => admin.lag('billing'),
    'the lag in the topic': () => admin.lag('billing', { topic: 'orders' }),
    'the lag in another topic': () => admin.lag('billing', { topic: 'ordered' }),
    'delete the subscription': () => admin.deleteSubscription('billing', 'orders'),
    'delete the subscription again': () => admin.deleteSubscription('billing', 'orders'),
    'the lag without a subscription': () => admin.lag('billing'),
    'delete the group': () => admin.deleteGroup('billing'),
    'delete the group again': () => admin.deleteGroup('billing'),
    'delete the topic': () => admin.deleteTopic('orders'),
    'delete the topic again': () => admin.deleteTopic('orders'),
    'an aborted call': () => admin.createTopic('late', { signal: AbortSignal.abort() }),
  }
  for (const [name, call] of Object.entries(calls)) await run.attempt(name, call)
}
