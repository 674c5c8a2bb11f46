/** The trace of a message: its state in each consumer group, and its events as a timeline. */
import { RefreshCw } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Json } from '../../../server/api.ts'
import type { MessageDetail } from '../../../server/views/messages/body.ts'
import type { TraceEvent, TraceGroup, TraceMessageResponse } from '../../../../rpc/generated/query-types.ts'
import {
  apiErrorOf,
  Badge,
  Button,
  Card,
  type Column,
  formatDuration,
  formatTime,
  href,
  Loaded,
  Notice,
  rpc,
  Table,
  Text,
  TextLink,
  Time,
  type Tone,
  useQuery,
} from '../../kit/index.ts'
import { CoverageNotice, messageHref, placeText } from './parts.tsx'
import { t } from './strings.ts'
import { eventNames, stateNames } from './trace-strings.ts'

const EVENTS_PER_STEP = 50
const TONES: Readonly<Record<string, Tone>> = {
  done: 'good',
  committed: 'good',
  acked: 'good',
  inFlight: 'info',
  delivered: 'info',
  repeated: 'info',
  visible: 'warn',
  released: 'warn',
  expired: 'warn',
  reset: 'warn',
  retrying: 'warn',
  sentBack: 'warn',
  failed: 'warn',
  rejected: 'bad',
  dead: 'bad',
}

/** A trace scans the log, so it is loaded on request and not periodically. */
export function Trace({ message }: { readonly message: Json<MessageDetail> }): JSX.Element {
  const query = useQuery((signal) => loadTrace(message, signal), [], { pollMs: 0 })
  const refresh = (
    <Button variant="ghost" size="small" icon={RefreshCw} label={t.refreshTrace} onClick={query.refresh} />
  )
  return (
    <Card title={t.trace} actions={refresh}>
      <Loaded query={query}>
        {(trace) => (
          <div class="stack">
            <CoverageNotice coverage={trace.coverage} />
            {trace.groups.length === 0 ? (
              <p class="muted">{t.untracked}</p>
            ) : (
              <Table
                label={t.groupStates}
                prefix="groups-"
                pageSize={10}
                columns={stateColumns()}
                rows={trace.groups}
                rowKey={({ group }) => group}
              />
            )}
            <Timeline trace={trace} />
            {trace.groups.some(({ state }) => state.endsWith('committed')) && (
              <p class="muted">{t.offsetsOnly}</p>
            )}
            {trace.unloggedReaders.includes('mqtt') && <p class="muted">{t.unloggedMqtt}</p>}
            {trace.unloggedReaders.includes('jms') && <p class="muted">{t.unloggedJms}</p>}
            {(trace.truncated || (!trace.eventsComplete && trace.unloggedReaders.length === 0)) && (
              <Notice tone="warn">{t.traceIncomplete}</Notice>
            )}
          </div>
        )}
      </Loaded>
    </Card>
  )
}

/** The history of a dead letter is that of its original, as long as that exists and the user may read it. */
async function loadTrace(
  message: Json<MessageDetail>,
  signal: AbortSignal,
): Promise<Json<TraceMessageResponse>> {
  const { topic, messageId, queueId, queueOffset, originalTopic, brokerGroup } = message
  const brokerGroups = brokerGroup ? [brokerGroup] : []
  const own = (): Promise<Json<TraceMessageResponse>> =>
    rpc('dledger.v1.Query/TraceMessage', { topic, queueId, queueOffset, brokerGroups }, signal)
  if (originalTopic === undefined || messageId === '') return own()
  try {
    return await rpc(
      'dledger.v1.Query/TraceMessage',
      { topic: originalTopic, messageId, brokerGroups },
      signal,
    )
  } catch (error) {
    if (apiErrorOf(error).isFinal) return own()
    throw error
  }
}

function stateColumns(): Column<Json<TraceGroup>>[] {
  return [
    { key: 'group', title: t.consumerGroup, render: ({ group }) => <GroupLink group={group} /> },
    {
      key: 'state',
      title: t.state,
      render: ({ state }) => (
        <Badge hasDot tone={TONES[state]}>
          {nameIn(stateNames, state)}
        </Badge>
      ),
    },
    {
      key: 'details',
      title: t.details,
      render: ({ attempt, visibleMs, deadLetter }) =>
        deadLetter ? (
          <a href={messageHref(deadLetter)}>{t.showDeadLetter}</a>
        ) : (
          <span class="muted">{detailsOf({ attempt, visibleMs })}</span>
        ),
    },
  ]
}

function Timeline({
  trace: { message, events },
}: {
  readonly trace: Json<TraceMessageResponse>
}): JSX.Element | null {
  const [count, setCount] = useState(EVENTS_PER_STEP)
  if (message === null) return null
  return (
    <>
      <ol class="trace-timeline" aria-label={t.timeline}>
        <li class="trace-neutral">
          <div class="row">
            <strong>{eventNames.stored}</strong>
            <Text value={`${message.topic} ${placeText(message)}`} mono />
          </div>
          <span class="muted">
            <Time ms={message.storedMs} hasMilliseconds />
          </span>
        </li>
        {events.slice(0, count).map((event, index) => (
          <li key={index} class={`trace-${TONES[event.type] ?? 'neutral'}`}>
            <div class="row">
              <strong>{nameIn(eventNames, event.type)}</strong>
              {event.group !== '' && <GroupLink group={event.group} />}
              <span class="muted">{detailsOf(event)}</span>
            </div>
            <span class="muted">
              <Time ms={event.atMs} hasMilliseconds /> · +
              {formatDuration(Math.max(0, event.atMs - message.storedMs))}
            </span>
          </li>
        ))}
      </ol>
      {events.length > count && (
        <Button size="small" onClick={() => setCount(count + EVENTS_PER_STEP)}>
          {t.moreEvents(events.length - count)}
        </Button>
      )}
    </>
  )
}

function GroupLink({ group }: { readonly group: string }): JSX.Element {
  return <TextLink href={href(['groups', group])} value={group} />
}

function detailsOf({
  attempt,
  visibleMs,
  client = '',
}: Pick<TraceEvent, 'attempt' | 'visibleMs'> & { readonly client?: string }): string {
  const details = [
    attempt > 0 && t.attempt(attempt),
    // The id of an AMQP connection begins with zeros.
    client !== '' && t.client(client.replace(/^0{8}/, '').slice(0, 8)),
    visibleMs > 0 && t.invisibleUntil(formatTime(visibleMs)),
  ]
  return details.filter(Boolean).join(' · ')
}

/** A newer member can report a name that this page does not know. */
function nameIn(names: Readonly<Record<string, string>>, name: string): string {
  return names[name] ?? name
}
