/** Transfers a group's leadership after a confirmation, and reports who leads afterwards. */
import { ArrowLeftRight } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { BrokerGroupStatus } from '../../../../rpc/generated/monitor-types.ts'
import { Button, FormDialog, formatNumber, rpc, SelectField, toast } from '../../kit/index.ts'
import { loadStatus } from './status.tsx'
import { t } from './strings.ts'
import { type Node, type Topology, transferTargets } from './topology.ts'

const CONFIRM_MS_MAX = 10_000
const CONFIRM_INTERVAL_MS = 400

/** The group as it was when the dialog opened, so that a poll cannot change what the user confirms. */
interface Choice {
  readonly group: BrokerGroupStatus
  readonly targets: readonly Node[]
}

export function TransferButton({
  group,
  topology,
}: {
  readonly group: BrokerGroupStatus
  readonly topology: Topology
}): JSX.Element {
  const [choice, setChoice] = useState<Choice | undefined>(undefined)
  const targets = transferTargets(topology)
  const obstacle = group.leaderId === 0 ? t.needsLeader : t.needsTarget
  return (
    <>
      <span title={targets.length === 0 ? obstacle : undefined}>
        <Button
          icon={ArrowLeftRight}
          disabled={targets.length === 0}
          onClick={() => setChoice({ group, targets })}
        >
          {t.transfer}
        </Button>
      </span>
      {choice && <TransferDialog {...choice} onClose={() => setChoice(undefined)} />}
    </>
  )
}

function TransferDialog({ group, targets, onClose }: Choice & { readonly onClose: () => void }): JSX.Element {
  const [to, setTo] = useState(String(targets[0]?.id))
  const options = targets.map(({ id, endpoint, lag = 0 }) => ({
    value: String(id),
    label: `${t.memberName(id)} (${endpoint})${lag > 0 ? ` · ${t.behind(formatNumber(lag))}` : ''}`,
  }))
  return (
    <FormDialog
      title={t.transferTitle(group.group)}
      submitLabel={t.transferConfirm}
      onSubmit={() => transfer(group, Number(to))}
      onClose={onClose}
    >
      <p>{t.transferBody(group.leaderId)}</p>
      <SelectField label={t.newLeader} value={to} options={options} onChange={setTo} />
    </FormDialog>
  )
}

async function transfer(before: BrokerGroupStatus, to: number): Promise<void> {
  await rpc('dledger.v1.Members/Transfer', { to, brokerGroups: [before.group] })
  const after = await nextLeader(before)
  if (after === undefined) toast(t.transferUnconfirmed, 'warn')
  else if (after.leaderId === to) toast(t.transferDone(to, after.group, after.term))
  else toast(t.transferElsewhere(after.leaderId, to), 'warn')
}

/** The call returns when the old leader has stepped down. It has succeeded by then, so a failed read is only repeated. */
async function nextLeader(before: BrokerGroupStatus): Promise<BrokerGroupStatus | undefined> {
  const deadline = AbortSignal.timeout(CONFIRM_MS_MAX)
  while (!deadline.aborted) {
    const status = await loadStatus(deadline).catch(() => undefined)
    const after = status?.groups.find(({ group }) => group === before.group)
    if (after !== undefined && after.leaderId !== 0 && after.term > before.term) return after
    await new Promise((resolve) => setTimeout(resolve, CONFIRM_INTERVAL_MS))
  }
  return undefined
}
