/** The verdict of `dledger-cli status`, with its reasons and advice. Members write those in English. */
import { CircleAlert, CircleCheck, TriangleAlert } from 'lucide-preact'
import type { JSX } from 'preact'
import type { AdvisedStatus } from '../../../server/views/cluster.ts'
import type { BrokerGroupStatus } from '../../../../rpc/generated/monitor-types.ts'
import { Badge, Button, href, Notice, Prose, visible } from '../../kit/index.ts'
import { summaryText, verdictName, verdictTone, worstFirst } from '../raft/status.tsx'
import { mayHaveHiddenLeader } from '../raft/topology.ts'
import { Advice } from './advice.tsx'
import { t } from './strings.ts'

const ICONS = { good: CircleCheck, warn: TriangleAlert, bad: CircleAlert }
const SENTENCES_SHOWN = 5

export function Verdict({ status }: { readonly status: AdvisedStatus }): JSX.Element {
  const tone = verdictTone(status.verdict)
  const Icon = ICONS[tone]
  const groups = worstFirst(status.groups)
  const [worst] = groups
  const healthy = groups.filter(({ verdict }) => verdict === 'healthy').length
  const sentences = (read: (group: BrokerGroupStatus) => readonly string[]): string[] =>
    groups.flatMap((group) =>
      read(group).map((text) => (groups.length > 1 ? `${group.group}: ${text}` : text)),
    )
  const notes = sentences(({ securityNotes }) => securityNotes)
  return (
    <section class={`card verdict verdict-${tone}`}>
      <div class="verdict-head">
        <span class="verdict-icon">
          <Icon size={22} aria-hidden="true" />
        </span>
        <div>
          <h2 aria-live="polite">{verdictName(status.verdict)}</h2>
          <p class="muted">
            {groups.length === 1 && worst ? summaryText(worst) : t.groupsHealthy(healthy, groups.length)}
          </p>
        </div>
        <Button size="small" href={href(['raft'], { group: tone === 'good' ? undefined : worst?.group })}>
          {t.openRaft}
        </Button>
      </div>
      {groups.some(mayHaveHiddenLeader) && (
        <Notice>{t.partialView(status.observerId, status.observerGroup)}</Notice>
      )}
      <Findings title={t.reasons} sentences={sentences(({ reasons }) => reasons)} />
      <Findings title={t.warnings} sentences={sentences(({ warnings }) => warnings)} />
      {groups.map((group) => (
        <Standby key={group.group} group={group} isNamed={groups.length > 1} />
      ))}
      {status.steps.length > 0 && (
        <div class="verdict-findings">
          <h3>{t.advice}</h3>
          <div>
            <Advice steps={status.steps} namesGroups={groups.length > 1} />
          </div>
        </div>
      )}
      {notes.length > 0 && (
        <details class="verdict-notes">
          <summary>{t.securityNotes(notes.length)}</summary>
          <Sentences sentences={notes} />
        </details>
      )}
    </section>
  )
}

function Standby({
  group: { group, standby },
  isNamed,
}: {
  readonly group: BrokerGroupStatus
  readonly isNamed: boolean
}): JSX.Element | null {
  if (!standby) return null
  const points = standby.sites.map(({ name, recoveryPointMs: ms }) =>
    t.recoveryPoint(visible(name), ms && Math.ceil(ms / 100) / 10, standby.objectiveMs / 1_000),
  )
  return (
    <div class="verdict-findings">
      <h3>{t.standby}</h3>
      <div>
        <p>
          <Badge tone={verdictTone(standby.verdict)} hasDot>
            {verdictName(standby.verdict)}
          </Badge>{' '}
          {isNamed && `${group}: `}
          {points.join(' ')}
        </p>
        {standby.reasons.length > 0 && <Sentences sentences={standby.reasons} />}
      </div>
    </div>
  )
}

function Findings({
  title,
  sentences,
}: {
  readonly title: string
  readonly sentences: readonly string[]
}): JSX.Element | null {
  if (sentences.length === 0) return null
  const rest = sentences.slice(SENTENCES_SHOWN)
  return (
    <div class="verdict-findings">
      <h3>{title}</h3>
      <div>
        <Sentences sentences={sentences.slice(0, SENTENCES_SHOWN)} />
        {rest.length > 0 && (
          <details>
            <summary>{t.more(rest.length)}</summary>
            <Sentences sentences={rest} />
          </details>
        )}
      </div>
    </div>
  )
}

function Sentences({ sentences }: { readonly sentences: readonly string[] }): JSX.Element {
  return (
    <ul lang="en">
      {sentences.map((text, at) => (
        <li key={at}>
          <Prose value={text} />
        </li>
      ))}
    </ul>
  )
}
