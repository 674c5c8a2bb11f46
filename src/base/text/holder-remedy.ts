/** What an operator can do about a holder of overdue or kept messages, for the CLI, the console and warnings. Pure. */
import { isJmsGroup } from '../amqp/names.ts'
import { shellWord } from './shell-word.ts'

/** As `OverdueHolder` in admin.proto. */
interface HolderNames {
  readonly kind: string
  readonly name?: string | undefined
  readonly topic?: string | undefined
  readonly jmsSubscriptionId?: number | undefined
}

export interface Remedy {
  /** The choices, of which `command` serves the last. */
  readonly text: string
  /** The arguments of `dledger-cli`. A hidden name is a placeholder. */
  readonly command: string
}

export function remedyFor({ kind, name: given, topic: givenTopic, jmsSubscriptionId }: HolderNames): Remedy {
  const [name, topic] = [shellWord(given ?? 'NAME'), shellWord(givenTopic ?? 'TOPIC')]
  switch (kind) {
    case 'subscription':
      if (givenTopic?.startsWith('%RETRY%') !== true && jmsSubscriptionId !== undefined)
        return {
          text: 'let its consumers catch up, or delete the subscription',
          command: `amqp subscription delete ${jmsSubscriptionId}`,
        }
      if (givenTopic?.startsWith('%RETRY%') === true || isJmsGroup(given ?? ''))
        return { text: 'let its consumers catch up, or purge the messages', command: `topic purge ${topic}` }
      return {
        text: 'let its consumers catch up, set it to keep nothing with "subscription update --no-keep-unconsumed", or delete it',
        command: `subscription delete ${name} ${topic}`,
      }
    case 'deadLetters':
      return { text: 'purge their topic, or deliver them again', command: `dlq redrive ${name}` }
    case 'forward':
      return {
        text: 'let its target accept sends, or stop it',
        command: `topic forward ${topic} ${name} --stop`,
      }
    case 'mqttSession':
      return {
        text: 'connect its client, or delete the session',
        command: `mqtt session delete ${name.startsWith('-') ? '-- ' : ''}${name}`,
      }
    case 'mqttShare':
      return {
        text: 'connect a member, or delete the sessions of all',
        command: 'mqtt filter list --by-backlog',
      }
    case 'mqttRelay':
      return { text: 'bring back the broker group that serves MQTT', command: 'status' }
    case 'temporaryQueue':
      return { text: 'consume them, or close the connection', command: 'amqp connection list' }
    case 'transactions':
      return { text: 'commit them or roll them back', command: `transaction list --parked --topic ${topic}` }
    default:
      return { text: 'see the topic', command: `topic describe ${topic}` }
  }
}
