/** The key figures and the charts, of the cluster or of one broker group. */
import type { JSX } from 'preact'
import { useRef } from 'preact/hooks'
import type { clusterHistoryView } from '../../../server/views/cluster.ts'
import type {
  BrokerGroupStatus,
  ClusterHistory,
  HistoryPoint,
} from '../../../../rpc/generated/monitor-types.ts'
import { TimeChart } from '../../charts/time-chart.tsx'
import {
  formatBytes,
  formatCompact,
  formatDuration,
  formatNumber,
  formatRate,
  param,
  type Query,
  Segmented,
  SelectField,
  setParams,
  Stat,
  Stats,
  useQuery,
  view,
} from '../../kit/index.ts'
import { HISTORY_MS, hasNewSource, mergeHistory, windowOf } from './history.ts'
import { t } from './strings.ts'

const DEFAULT_RANGE = { id: '5m', ms: 300_000 }
const RANGES = [DEFAULT_RANGE, { id: '15m', ms: 900_000 }, { id: '1h', ms: HISTORY_MS }]

/** Loads the whole history once, and then only its newest points. */
export function useHistory(): Query<ClusterHistory> {
  const known = useRef<ClusterHistory | undefined>(undefined)
  return useQuery(async (signal) => {
    const load = (sinceMs: number): Promise<ClusterHistory> =>
      view<typeof clusterHistoryView>('cluster-history', { sinceMs }, signal)
    const before = known.current
    const update = await load(before?.nextSinceMs ?? 0)
    known.current =
      before !== undefined && hasNewSource(before, update) ? await load(0) : mergeHistory(before, update)
    return known.current
  }, [])
}

/** The URL parameters `range` and `group`. */
export function Scope({ groups }: { readonly groups: readonly BrokerGroupStatus[] }): JSX.Element {
  const options = [
    { value: '', label: t.allGroups },
    ...groups.map(({ group }) => ({ value: group, label: group })),
  ]
  return (
    <>
      {groups.length > 1 && (
        <SelectField
          label={t.brokerGroup}
          hidesLabel
          value={param('group')}
          options={options}
          onChange={(group) => setParams({ group })}
        />
      )}
      <Segmented
        label={t.range}
        value={selectedRange().id}
        options={RANGES.map(({ id, ms }) => ({ value: id, label: formatDuration(ms) }))}
        onChange={(range) => setParams({ range })}
      />
    </>
  )
}

export function KeyFigures({
  history,
  groups,
  lag,
}: {
  readonly history: ClusterHistory
  readonly groups: readonly BrokerGroupStatus[]
  /** The cluster's lag, from the reading that the list of groups shows. Without that reading, the last sample is shown. */
  readonly lag: number | undefined
}): JSX.Element {
  const points = selectedPoints(history)
  const current = (figure: keyof HistoryPoint, format: (value: number) => string): string | undefined => {
    const value = points.at(-1)?.[figure]
    return value === undefined ? undefined : format(value)
  }
  const members = groups.flatMap((group) => group.members)
  const answering = members.filter(({ status }) => status !== undefined).length
  return (
    <Stats>
      <Stat
        label={t.messagesIn}
        value={current('messagesInPerSecond', formatRate)}
        hint={current('bytesInPerSecond', formatByteRate)}
      />
      <Stat
        label={t.messagesOut}
        value={current('messagesOutPerSecond', formatRate)}
        hint={current('bytesOutPerSecond', formatByteRate)}
      />
      <Stat
        label={t.consumerLag}
        value={lag === undefined ? current('consumerLag', formatNumber) : formatNumber(lag)}
        hint={lag !== undefined && points !== history.total ? t.ofAllGroups : t.unacknowledged}
      />
      <Stat
        label={t.commitLatency}
        value={current('commitP99Ms', formatDuration)}
        hint={current('commitP50Ms', (ms) => t.median(formatDuration(ms)))}
      />
      <Stat
        label={t.membersAnswering}
        value={groups.length === 0 ? undefined : `${answering} / ${members.length}`}
        tone={answering < members.length ? 'bad' : undefined}
        hint={groups.length === 0 ? undefined : t.inGroups(groups.length)}
      />
    </Stats>
  )
}

export function Charts({
  history,
  lag,
}: {
  readonly history: ClusterHistory
  readonly lag: number | undefined
}): JSX.Element {
  const { intervalMs } = history
  const { firstMs, lastMs } = windowOf(history.total, selectedRange().ms)
  const shared = {
    rows: selectedPoints(history).filter(({ timeMs }) => timeMs >= firstMs),
    intervalMs,
    firstMs,
    lastMs,
  }
  const line = (label: string, figure: keyof HistoryPoint) => ({
    label,
    read: (point: HistoryPoint) => point[figure],
  })
  return (
    <div class="overview-pair">
      <TimeChart
        {...shared}
        title={t.messages}
        series={[line(t.in, 'messagesInPerSecond'), line(t.out, 'messagesOutPerSecond')]}
        scale="rate"
        format={formatRate}
        formatTick={formatCompact}
      />
      <TimeChart
        {...shared}
        title={t.throughput}
        series={[line(t.in, 'bytesInPerSecond'), line(t.out, 'bytesOutPerSecond')]}
        scale="bytes"
        format={formatByteRate}
        formatTick={formatBytes}
      />
      <TimeChart
        {...shared}
        title={t.latency}
        series={[
          line(t.commitP99, 'commitP99Ms'),
          line(t.commitP50, 'commitP50Ms'),
          line(t.fsyncP99, 'fsyncP99Ms'),
        ]}
        scale="rate"
        format={formatDuration}
        formatTick={formatDuration}
      />
      <TimeChart
        {...shared}
        title={t.consumerLag}
        series={[
          {
            ...line(t.lag, 'consumerLag'),
            current: selectedPoints(history) === history.total ? lag : undefined,
          },
        ]}
        scale="count"
        format={formatNumber}
        formatTick={formatCompact}
      />
    </div>
  )
}

function selectedRange(): (typeof RANGES)[number] {
  return RANGES.find(({ id }) => id === param('range')) ?? DEFAULT_RANGE
}

function selectedPoints(history: ClusterHistory): readonly HistoryPoint[] {
  return history.groups.find(({ group }) => group === param('group'))?.points ?? history.total
}

function formatByteRate(bytes: number | undefined): string {
  return bytes === undefined ? formatBytes(bytes) : t.perSecond(formatBytes(bytes))
}
