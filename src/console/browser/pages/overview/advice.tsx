/** What to do, as one numbered list. */
import type { JSX } from 'preact'
import type { AdviceStep } from '../../../server/advice/advice-steps.ts'
import { Badge, CodeBlock, CopyButton, ManualLink, Prose, visible } from '../../kit/index.ts'
import { t } from './strings.ts'

const LOOPBACK = /^(?:(?:.+\.)?localhost|127(?:\.\d+){3}|\[::1\])$/
/** Matches only in a plain word, so that the name of a broker group or a setting keeps its case. */
const FIRST_LETTER = /^[a-z](?=[a-z]*[ :])/

export function Advice(props: {
  readonly steps: readonly AdviceStep[]
  readonly namesGroups: boolean
}): JSX.Element {
  return (
    <ol class="verdict-steps" aria-label={t.advice}>
      {props.steps.map((step, at) => (
        <li key={at}>
          {props.namesGroups && <b>{visible(step.groups.join(', '))}: </b>}
          <Instruction step={step} />
          {step.commands.map(({ line, hosts }) => (
            <div key={line} class="verdict-command">
              <CodeBlock value={line} />
              <CopyButton value={line} />
              {hosts && (
                <span class="muted" lang="en">
                  on {visible(hosts.join(', '))}
                </span>
              )}
            </div>
          ))}
        </li>
      ))}
    </ol>
  )
}

function Instruction({ step }: { readonly step: AdviceStep }): JSX.Element {
  if ('members' in step) {
    if (step.kind === 'confirm') return <>{t.confirm}</>
    return (
      <>
        {t.compare}
        <p class="row verdict-consoles">
          {step.members.map(({ id, endpoint, consoleUrl }) =>
            consoleUrl !== undefined && isReachable(consoleUrl) ? (
              <a key={id} href={`${consoleUrl}/`} target="_blank" rel="noreferrer">
                {t.consoleOf(id, visible(consoleUrl))}
              </a>
            ) : (
              <span key={id}>{t.noConsole(id, visible(endpoint))}</span>
            ),
          )}
        </p>
      </>
    )
  }
  return (
    <>
      {step.kind !== 'safe' && (
        <>
          <Badge tone={step.kind === 'lossy' ? 'bad' : 'warn'}>{t[step.kind]}</Badge>{' '}
        </>
      )}
      <span lang="en">
        <Prose value={step.text.replace(FIRST_LETTER, (letter) => letter.toUpperCase())} />
      </span>{' '}
      {step.page !== undefined && <ManualLink page={step.page} />}
    </>
  )
}

/** A loopback address leads to the member only from a browser on the members' machine. */
function isReachable(url: string): boolean {
  return !LOOPBACK.test(new URL(url).hostname) || LOOPBACK.test(location.hostname)
}
