/** The components that the pages of topics, groups and clients share. */
import type { ComponentProps, JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Lag } from '../../../server/views/catalog/lag.ts'
import type { Gaps } from '../../../server/views/catalog/paging.ts'
import {
  Checkbox,
  type Column,
  formatDuration,
  formatNumber,
  formatRate,
  formatTime,
  href,
  Notice,
  type Option,
  param,
  SelectField,
  setParams,
  Text,
  Unknown,
  visible,
} from '../../kit/index.ts'
import { shared } from './strings.ts'
import './catalog.css'

/** Says which broker groups a result lacks, and shows its warnings. */
export function GapNotices({ gaps }: { readonly gaps: Gaps }): JSX.Element {
  const hidden = gaps.warningCount - gaps.warnings.length
  return (
    <>
      {gaps.missing.length > 0 && (
        <Notice tone="warn" title={shared.partial}>
          {gaps.missing.map((one) => (
            <p key={one.brokerGroup}>{visible(shared.missing(one.brokerGroup, one.error))}</p>
          ))}
        </Notice>
      )}
      {gaps.warnings.length > 0 && (
        <Notice tone="warn">
          {gaps.warnings.map((warning) => (
            <p key={warning}>{visible(warning)}</p>
          ))}
          {hidden > 0 && <p>{shared.moreWarnings(formatNumber(hidden))}</p>}
        </Notice>
      )}
    </>
  )
}

/** A link to the page of a topic or a consumer group. */
export function NameLink({
  page,
  name,
}: {
  readonly page: 'topics' | 'groups'
  readonly name: string
}): JSX.Element {
  return (
    <a class="catalog-name" href={href([page, name])}>
      <Text value={name} />
    </a>
  )
}

/** A user's text in a cell, which wraps before it widens the table. */
export function WrappingText(props: ComponentProps<typeof Text>): JSX.Element {
  return (
    <span class="catalog-wrapping">
      <Text {...props} />
    </span>
  )
}

/** A filter that is kept in the URL parameter `name`. The first option is the default. */
export function Filter(props: {
  readonly name: string
  readonly label: string
  readonly options: readonly Option<string>[]
}): JSX.Element {
  const { name, options } = props
  const value = (options.find((option) => option.value === param(name)) ?? options[0])?.value ?? ''
  return (
    <SelectField
      label={props.label}
      hidesLabel
      options={options}
      value={value}
      onChange={(next) => setParams({ [name]: next, page: undefined })}
    />
  )
}

/** Chooses some of the broker groups. It renders nothing outside a cluster of several. */
export function BrokerGroupsField(props: {
  readonly all: readonly string[]
  readonly value: readonly string[]
  readonly onChange: (value: readonly string[]) => void
}): JSX.Element | null {
  const { all, value, onChange } = props
  if (all.length < 2) return null
  return (
    <fieldset class="catalog-choices">
      <legend>{shared.brokerGroups}</legend>
      <div class="row">
        {all.map((name) => (
          <Checkbox
            key={name}
            label={name}
            value={value.includes(name)}
            onChange={(isOn) => onChange(isOn ? [...value, name] : value.filter((one) => one !== name))}
          />
        ))}
      </div>
      <p class="field-note">{shared.brokerGroupsHint}</p>
    </fieldset>
  )
}

/** The state of a form, and a function that gives the `value` and `onChange` of one field. */
export function useForm<Form extends object>(initial: Form): readonly [Form, Bind<Form>] {
  const [form, setForm] = useState(initial)
  return [
    form,
    (key) => ({ value: form[key], onChange: (value) => setForm((last) => ({ ...last, [key]: value })) }),
  ]
}

export type Bind<Form> = <Key extends keyof Form>(
  key: Key,
) => {
  readonly value: Form[Key]
  readonly onChange: (value: Form[Key]) => void
}

/** A right-aligned column of counts, in which zeros recede. */
export function countColumn<Row>(
  key: string,
  title: string,
  countOf: (row: Row) => number | null | undefined,
  isSorted = false,
): Column<Row> {
  const render = (row: Row): JSX.Element => (
    <span class={countOf(row) ? undefined : 'muted'}>{formatNumber(countOf(row))}</span>
  )
  return { key, title, align: 'right', render, ...(isSorted && { sort: true }) }
}

/** Messages per second over the last minute, sorted by the server. */
export function rateColumn<Row extends { readonly usage?: { readonly messagesPerSecond: number } }>(
  title: string,
): Column<Row> {
  const render = ({ usage }: Row): JSX.Element => (
    <span class={usage?.messagesPerSecond ? 'nowrap' : 'muted nowrap'}>
      {formatRate(usage?.messagesPerSecond)}
    </span>
  )
  return { key: 'rate', title, align: 'right', sort: true, render }
}

/** The day of creation, sorted by the server. The tooltip has the time. */
export function createdColumn<Row extends { readonly createdMs: number }>(): Column<Row> {
  const render = ({ createdMs }: Row): JSX.Element => (
    <span title={formatTime(createdMs)}>{formatTime(createdMs).split(' ')[0]}</span>
  )
  return { key: 'created', title: shared.created, sort: true, align: 'right', render }
}

/** The column of broker groups, if the rows come from a joined cluster. */
export function brokerGroupColumn<Row extends { readonly brokerGroup?: string | undefined }>(
  rows: readonly Row[],
): Column<Row>[] {
  if (rows.every((row) => row.brokerGroup === undefined)) return []
  return [
    {
      key: 'brokerGroup',
      title: shared.brokerGroup,
      render: (row) => <span class="nowrap">{row.brokerGroup}</span>,
    },
  ]
}

/** The columns of a lag and its parts. */
export function lagColumns<Row>(lagOf: (row: Row) => Lag | null, isSorted: boolean): Column<Row>[] {
  return [
    countColumn('ready', shared.waiting, (row) => lagOf(row)?.ready),
    countColumn('inFlight', shared.firstDelivery, (row) => lagOf(row)?.inFlight),
    countColumn('retrying', shared.retrying, (row) => lagOf(row)?.retrying),
    countColumn('lag', shared.lag, (row) => lagOf(row)?.lag, isSorted),
    {
      key: 'age',
      title: shared.lagTime,
      align: 'right',
      render: (row) => <LagTime ms={lagOf(row)?.lagMs} />,
      ...(isSorted && { sort: true }),
    },
  ]
}

/** The age of the oldest unacknowledged message, or a dash without one. */
export function LagTime({ ms }: { readonly ms: number | null | undefined }): JSX.Element {
  if (ms === null || ms === undefined) return <Unknown />
  return ms === 0 ? <span class="muted">–</span> : <span class="nowrap">{formatDuration(ms)}</span>
}

/** As `countColumn`, with a bar that compares each count with the largest one among `rows`. */
export function barColumn<Row>(
  key: string,
  title: string,
  rows: readonly Row[],
  countOf: (row: Row) => number,
  isSorted = false,
): Column<Row> {
  const column = countColumn(key, title, countOf, isSorted)
  const max = Math.max(1, ...rows.map(countOf))
  const render = (row: Row): JSX.Element => (
    <span class="catalog-count">
      <progress class="catalog-bar" value={countOf(row)} max={max} aria-hidden="true" />
      {column.render(row)}
    </span>
  )
  return { ...column, render }
}
