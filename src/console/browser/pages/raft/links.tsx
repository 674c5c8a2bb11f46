/** The diagram's content as text: the anomalies of a group, and the state of every directed link. */
import { Check, X } from 'lucide-preact'
import type { JSX } from 'preact'
import { unreachable } from '../../../../base/assert.ts'
import type { BrokerGroupStatus } from '../../../../rpc/generated/monitor-types.ts'
import { Notice, Text } from '../../kit/index.ts'
import { t } from './strings.ts'
import type { Anomaly } from './topology.ts'

export function AnomalyNotice({ anomaly }: { readonly anomaly: Anomaly }): JSX.Element {
  switch (anomaly.type) {
    case 'partition':
      return (
        <Notice tone="bad" title={t.partition}>
          {anomaly.sides.map((ids, at) => (
            <div key={at}>{t.side(ids, at + 1)}</div>
          ))}
        </Notice>
      )
    case 'lost':
      return (
        <Notice tone="bad" title={t.lost(anomaly.ids)}>
          {t.lostHint}
        </Notice>
      )
    case 'oneWay':
      return <Notice tone="warn" title={t.oneWay(anomaly.from, anomaly.to)} />
    case 'cut':
      return <Notice tone="warn" title={t.cut(anomaly.from, anomaly.to)} />
    case 'disagreement':
      return (
        <Notice tone="warn" title={t.disagreement}>
          {anomaly.views.map(({ ids, leaderId, term }) => (
            <div key={ids[0]}>{t.viewOf(ids, leaderId, term)}</div>
          ))}
        </Notice>
      )
    case 'joint':
      return (
        <Notice tone="info" title={t.joint(anomaly.leaving)}>
          {t.jointHint}
        </Notice>
      )
    default:
      return unreachable(anomaly)
  }
}

export function LinkMatrix({ group }: { readonly group: BrokerGroupStatus }): JSX.Element {
  const ids = group.members.map(({ id }) => id)
  const cell = (from: number, to: number): JSX.Element => {
    if (from === to) return <td key={to} />
    const state = group.links.find((link) => link.from === from && link.to === to)?.state
    const [tone, sign, label] =
      state === 'up'
        ? ['good', <Check size={15} />, t.linkUp]
        : state === 'down'
          ? ['bad', <X size={15} />, t.linkDown]
          : ['unknown', '?', t.linkUnknown]
    return (
      <td key={to} class={`raft-cell-${tone}`} title={label}>
        <span aria-hidden="true">{sign}</span>
        <span class="sr-only">{label}</span>
      </td>
    )
  }
  return (
    <div>
      <table class="raft-matrix" aria-label={t.links}>
        <caption>
          <b>{t.links}</b> <span class="muted">{t.linksHint}</span>
        </caption>
        <thead>
          <tr>
            <th scope="col">{t.from}</th>
            {ids.map((id) => (
              <th key={id} scope="col">
                {t.to(id)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {ids.map((from) => (
            <tr key={from}>
              <th scope="row">{t.memberName(from)}</th>
              {ids.map((to) => cell(from, to))}
            </tr>
          ))}
        </tbody>
      </table>
      {group.links.map(
        ({ from, to, reason }) =>
          reason !== '' && (
            <p key={`${from}>${to}`} class="muted">
              {from} → {to}: <Text value={reason} />
            </p>
          ),
      )}
    </div>
  )
}
