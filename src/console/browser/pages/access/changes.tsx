/** Sends changes of users and policies, and reports what they or a read did not reach. */
import type { JSX } from 'preact'
import type { Json, RequestOf } from '../../../server/api.ts'
import type { Coverage } from '../../../../rpc/generated/admin-types.ts'
import { newRequestId, Notice, rpc, toast, visible } from '../../kit/index.ts'
import { t } from './strings.ts'

type Change = `dledger.v1.Access/${'CreateUser' | 'UpdateUser' | 'DeleteUser' | 'SetPolicy' | 'DeletePolicy'}`

const NOTES_MAX = 5

/** Makes a change, shows `done`, and warns about members that have not applied it. */
export async function change<Name extends Change>(
  name: Name,
  request: Json<RequestOf<Name>> & object,
  done: string,
): Promise<void> {
  const { unreachable, coverage } = await rpc<Change>(name, { ...request, requestId: newRequestId() })
  toast(done)
  const warnings = [
    ...(unreachable.length > 0 ? [t.behind(unreachable.join(', '))] : []),
    ...notesOf(coverage),
  ]
  if (warnings.length > 0) toast(warnings.join(' '), 'warn')
}

/** Names the broker groups that a read lacks, and the differences between the groups. */
export function CoverageNotice(props: { readonly coverage: Coverage | undefined }): JSX.Element | null {
  const notes = notesOf(props.coverage)
  if (notes.length === 0) return null
  return (
    <Notice tone="warn" title={t.partial}>
      {notes.map((note) => (
        <p key={note}>{visible(note)}</p>
      ))}
    </Notice>
  )
}

function notesOf(coverage: Coverage | undefined): string[] {
  const missing = coverage?.missing.map(({ brokerGroup, error }) => `${brokerGroup}: ${error}`) ?? []
  const notes = [...missing, ...(coverage?.warnings ?? [])]
  return notes.length > NOTES_MAX ? [...notes.slice(0, NOTES_MAX), `(+${notes.length - NOTES_MAX})`] : notes
}
