/** One message: its body, attributes, properties and trace. */
import type { JSX } from 'preact'
import type { Json } from '../../../server/api.ts'
import type { FoundMessage, messageView } from '../../../server/views/messages/search.ts'
import {
  Badge,
  Button,
  Card,
  common,
  CopyButton,
  Facts,
  formatBytes,
  formatTime,
  href,
  Loaded,
  Notice,
  Page,
  param,
  Text,
  TextLink,
  Time,
  useQuery,
  view,
} from '../../kit/index.ts'
import { BodyViewer } from './body-viewer.tsx'
import { DEAD_LETTER_PREFIX, Properties, queueText, TopicLink } from './parts.tsx'
import { integerParam } from './search-params.ts'
import { t } from './strings.ts'
import { Trace } from './trace.tsx'

/** By `apache.rocketmq.v2.MessageType`. */
const TYPE_NAMES = ['NORMAL', 'NORMAL', 'FIFO', 'DELAY', 'TRANSACTION', 'LITE', 'PRIORITY']
const KEY_LINKS_MAX = 32

type Found = Json<FoundMessage>

/** A stored message does not change, so it is loaded once. */
export function MessageDetailPage(props: {
  readonly topic: string
  readonly messageId: string
}): JSX.Element {
  const { topic, messageId } = props
  const load = async (signal: AbortSignal): Promise<Found> => {
    const [queueId, offset] = [integerParam('queue'), integerParam('offset')]
    const place =
      queueId === undefined || offset === undefined
        ? undefined
        : { queueId, offset, brokerGroup: param('brokerGroup') }
    return view<typeof messageView>('message', { topic, messageId, place }, signal)
  }
  const query = useQuery(load, [param('queue'), param('brokerGroup')], { pollMs: 0 })
  const group = topic.startsWith(DEAD_LETTER_PREFIX) ? topic.slice(DEAD_LETTER_PREFIX.length) : undefined
  const crumbs =
    group === undefined
      ? [
          { label: t.title, href: href(['messages']) },
          { label: topic, href: href(['messages'], { topic }) },
        ]
      : [
          { label: t.deadLetters, href: href(['dead-letters']) },
          { label: group, href: href(['dead-letters', group]) },
        ]
  const badges = (
    <>
      <CopyButton value={messageId} label={t.copyId} />
      {group !== undefined && <Badge tone="bad">{t.deadLetter}</Badge>}
    </>
  )
  return (
    <Page title={messageId || t.noId} crumbs={crumbs} badges={badges}>
      <Loaded query={query}>{(found) => <Details {...found} />}</Loaded>
    </Page>
  )
}

function Details({ message, pending }: Found): JSX.Element {
  return (
    <>
      {pending && <PendingNotice pending={pending} />}
      <div class="message-layout">
        <div class="stack">
          <Card title={t.body}>
            <BodyViewer {...message.body} name={message.messageId || 'message'} />
          </Card>
          {pending === undefined && <Trace message={message} />}
        </div>
        <div class="stack">
          <Card title={t.attributes}>
            <Attributes message={message} pending={pending} />
          </Card>
          <Card title={t.properties}>
            <Properties properties={message.properties} />
          </Card>
        </div>
      </div>
    </>
  )
}

function PendingNotice({
  pending: { transactionId, dueMs },
}: {
  readonly pending: NonNullable<Found['pending']>
}): JSX.Element {
  if (transactionId === '')
    return <Notice title={t.pendingDelayed(formatTime(dueMs))}>{t.pendingHint}</Notice>
  const action = (
    <Button size="small" href={href(['transactions', transactionId])}>
      {t.showTransaction}
    </Button>
  )
  return (
    <Notice title={t.pendingHalf} action={action}>
      {t.pendingHint}
    </Notice>
  )
}

function Attributes({ message, pending }: Found): JSX.Element {
  const { topic, keys, tag, messageGroup, liteTopic, priority, deliveryMs, originalTopic } = message
  const none = <span class="muted">{common.none}</span>
  const keyLinks = (
    <div class="row">
      {keys.slice(0, KEY_LINKS_MAX).map((key, index) => (
        <TextLink key={index} href={href(['messages'], { topic, by: 'key', key })} value={key} mono />
      ))}
      {keys.length > KEY_LINKS_MAX && <Text value={keys.slice(KEY_LINKS_MAX).join(' ')} mono />}
    </div>
  )
  return (
    <Facts
      items={[
        [t.topic, <TopicLink key="topic" topic={topic} />],
        originalTopic !== undefined && [t.originalTopic, <TopicLink key="original" topic={originalTopic} />],
        pending === undefined && [t.queue, queueText(message)],
        pending === undefined && [t.offset, String(message.queueOffset)],
        [t.type, TYPE_NAMES[message.messageType]],
        [t.tag, tag ? <Text value={tag} /> : none],
        [t.keys, keys.length > 0 ? keyLinks : none],
        messageGroup !== undefined && [t.messageGroup, <Text key="group" value={messageGroup} />],
        liteTopic !== undefined && [t.liteTopic, <Text key="lite" value={liteTopic} />],
        priority !== undefined && [t.priority, String(priority)],
        deliveryMs !== undefined && [t.due, <Time key="due" ms={deliveryMs} hasMilliseconds />],
        [t.stored, <Time key="stored" ms={message.storedMs} hasMilliseconds />],
        [t.born, <Time key="born" ms={message.bornMs || undefined} hasMilliseconds />],
        [t.bornHost, message.bornHost ? <Text value={message.bornHost} /> : undefined],
        [t.size, formatBytes(message.bodyBytes)],
      ]}
    />
  )
}
