import { expect, test } from 'vitest'
import { remedyFor } from '../../../src/base/text/holder-remedy.ts'

test.each([
  [{ kind: 'subscription', name: 'a|b', topic: 't' }, "subscription delete 'a|b' t"],
  [{ kind: 'subscription', name: 'JMS_QUEUE_t', topic: 't' }, 'topic purge t'],
  [{ kind: 'forward', name: 'to', topic: 'from' }, 'topic forward from to --stop'],
  [{ kind: 'mqttSession', name: '--yes' }, 'mqtt session delete -- --yes'],
  [{ kind: 'transactions', topic: 't' }, 'transaction list --parked --topic t'],
  [{ kind: 'of a newer member' }, 'topic describe TOPIC'],
])('the remedy for %j is a command in which each name is one argument', (holder, command) => {
  expect(remedyFor(holder).command).toBe(command)
})
