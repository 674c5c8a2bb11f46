/** Confirms a redrive, runs it in steps, and reports how many dead letters moved. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { redriveStepView } from '../../../server/views/messages/dead-letters.ts'
import { ApiError, FormDialog, formatNumber, rpc, TextField, toast, view } from '../../kit/index.ts'
import type { RedriveDeadLettersResponse } from '../../../../rpc/generated/admin-types.ts'
import type { RedrivePlan } from './redrive-plan.ts'
import { t } from './strings.ts'

export interface RedriveDialogProps {
  readonly group: string
  readonly plan: RedrivePlan
  readonly onClose: () => void
}

/** After a failure the dialog stays open, and submitting it again continues the same plan. */
export function RedriveDialog({ group, plan, onClose }: RedriveDialogProps): JSX.Element {
  const [to, setTo] = useState('')
  const [moved, setMoved] = useState(0)
  const submit = async (): Promise<void> => {
    let total = moved
    const count = (step: RedriveDeadLettersResponse): void => {
      total += step.moved
      setMoved(total)
      if (step.reason !== '') throw new ApiError('INCOMPLETE', step.reason)
    }
    if (plan.selected !== undefined) {
      const request = { group, to: to.trim(), letters: plan.selected }
      count(await rpc('dledger.v1.Admin/RedriveSelectedDeadLetters', request))
    }
    for (const { brokerGroup, ends } of plan.parts) {
      const request = { group, to: to.trim(), brokerGroup, ends: [...ends] }
      for (let isDone = false; !isDone;) {
        const step = await view<typeof redriveStepView>('redrive-step', request)
        count(step)
        isDone = step.moved === 0
      }
    }
    toast(t.redriven(total, group))
  }
  return (
    <FormDialog
      title={t.redriveTitle(plan.count)}
      submitLabel={t.redrive}
      isDestructive
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{(plan.selected ? t.redriveSelectedBody : t.redriveBody)(plan.count, group)}</p>
      <TextField
        label={t.through}
        hint={t.throughHint}
        placeholder={t.originalTopic}
        value={to}
        onChange={setTo}
      />
      {moved > 0 && <p role="status">{t.movedSoFar(formatNumber(moved), formatNumber(plan.count))}</p>}
    </FormDialog>
  )
}
