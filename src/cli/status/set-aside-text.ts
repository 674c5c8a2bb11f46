/** The lines of `status` about set-aside data, with the commands that work on a host of `dledger init`. */
import { shellWord } from '../../base/text/shell-word.ts'
import type { MemberFacts } from '../../health/status/status-facts.ts'
import { SECRET_FILES, SECRETS_DIRECTORY } from '../../ops/deployment/host-set.ts'
import { bytesText } from '../../ops/format.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'

export function setAsideLines(members: readonly MemberFacts[]): string[] {
  return members.flatMap(({ id, endpoint, status }) =>
    status === undefined
      ? []
      : (status.setAside ?? []).flatMap(({ path, bytes, createdAtMs }) => {
          const [file, connection] = [
            shellWord(`lost-${status.group}.jsonl`),
            connectionFlags(endpoint, status),
          ]
          return [
            `Member ${id} has ${bytesText(bytes)} set aside since ${new Date(createdAtMs).toISOString()}. As root on its host:`,
            `  save its messages: dledger-cli data export ${shellWord(path)} --output ${file} ${connection}`,
            `  send them again:   dledger-cli produce --resend ${file} ${connection}`,
            `  free its space:    dledger-cli data delete ${shellWord(path)}`,
          ]
        }),
  )
}

function connectionFlags(
  endpoint: string,
  { clientTlsMode = 'optional', authMode = 'off' }: MemberStatus,
): string {
  return [
    `-e ${shellWord(endpoint)}`,
    ...(clientTlsMode === 'optional' ? [] : [`--ca ${SECRETS_DIRECTORY}/${SECRET_FILES.ca}`]),
    ...(authMode === 'off' ? [] : [`--profile ${SECRETS_DIRECTORY}/${SECRET_FILES.firstUser}`]),
  ].join(' ')
}
