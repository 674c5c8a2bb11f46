/** The findings of `group why`. */
import type { JSX } from 'preact'
import type { diagnosisView } from '../../../server/views/catalog/diagnosis.ts'
import { CopyButton, language, Loaded, Notice, Text } from '../../kit/index.ts'
import { useView } from '../catalog/use-view.ts'

export function Diagnosis({
  subject,
  isSession = false,
}: {
  readonly subject: string
  readonly isSession?: boolean
}): JSX.Element {
  const query = useView<typeof diagnosisView>('diagnosis', { subject, isSession })
  return (
    <Loaded query={query}>
      {({ findings, warnings }) => (
        <div class="stack">
          {warnings.map((warning) => (
            <Notice key={warning} tone="warn">
              <Text value={warning} />
            </Notice>
          ))}
          {findings.map(({ cause, text, message, commands }, index) => (
            <Notice key={index} tone={cause === 'none' ? 'good' : 'warn'}>
              <Text value={text[language.value]} />
              {message?.messageId !== undefined && (
                <div>
                  <Text mono value={['ID', message.messageId, ...(message.keys ?? [])].join(' ')} />
                </div>
              )}
              {commands.map((command) => (
                <div key={command} class="row">
                  <Text mono value={`dledger-cli ${command}`} />
                  <CopyButton value={`dledger-cli ${command}`} />
                </div>
              ))}
            </Notice>
          ))}
        </div>
      )}
    </Loaded>
  )
}
