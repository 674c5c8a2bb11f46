/** `dledger.v1.Snapshots` on every member: backups while it runs, one at a time, and the time of the last one. */
import { broken } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import type {
  BackupGroup,
  CopyRequest,
  RecordBackupRequest,
  SnapshotPart,
} from '../../rpc/generated/snapshot-types.ts'
import { type CallDefinition, callsOf } from '../../rpc/protos.ts'
import type { FlowMethod, Method } from '../../rpc/service.ts'
import { failureOf } from '../../rpc/status.ts'
import { unaryMethod } from '../../rpc/typed-service.ts'
import { copyCommitted, type SavedMember, saveRunning, type WriteChunks } from '../backup/snapshot-online.ts'

/** The fail-stop boundary of the replicated log. */
interface Boundary {
  guard<Args extends unknown[]>(run: (...args: Args) => Promise<void>): (...args: Args) => Promise<void>
}

/** What the service needs from the broker group. */
export interface BackedUpGroup {
  readonly hasLeader: () => boolean
  /** Resolves once this member has applied everything that was acknowledged before the call. */
  readonly caughtUp: () => Promise<void>
  /** The current time on the scale of the log's timestamps. */
  readonly now: () => number
  /** The groups of the cluster, this one first. */
  readonly groups: () => readonly BackupGroup[]
  readonly record: (savedAtMs: number) => Promise<boolean>
}

/** The methods for the client port. A backup only reads storage, so all of it runs behind `boundary`. */
export function snapshotMethods(
  member: SavedMember,
  boundary: Boundary,
  group: BackedUpGroup,
): readonly Method[] {
  let isSaving = false
  const backupMethod = (
    name: string,
    save: (request: object, write: WriteChunks) => Promise<void>,
  ): Method => {
    const { path, request, response } = definitionOf(name)
    const handle: FlowMethod = async (_context, bytes, flow) => {
      if (isSaving) {
        throw failureOf(
          new BrokerError('BUSY', 'a backup of this member is already in progress; try again later'),
        )
      }
      isSaving = true
      try {
        await save(request.decode(bytes), (chunks) =>
          flow.send(response.encode({ data: Buffer.concat(chunks) } satisfies SnapshotPart)),
        )
      } catch (error) {
        throw error instanceof BrokerError ? failureOf(error) : error
      } finally {
        isSaving = false
      }
    }
    return { type: 'flow', path, handle }
  }
  return [
    backupMethod('Save', async (_request, write) => {
      // A member that cannot catch up is saved as it is: it may be the last one.
      if (group.hasLeader()) await group.caughtUp().catch(ignoreRefusal)
      await boundary.guard(saveRunning)(member, write)
    }),
    backupMethod('Copy', async (request, write) => {
      const { group: wanted, after } = request as CopyRequest
      if (wanted !== '' && wanted !== member.identity.group) {
        throw new BrokerError('BAD_REQUEST', `this member belongs to broker group ${member.identity.group}`)
      }
      await group.caughtUp()
      await boundary.guard(copyCommitted)(member, after ?? undefined, group.now, write)
    }),
    unaryMethod(definitionOf('ListGroups'), () => Promise.resolve({ groups: group.groups() })),
    unaryMethod(definitionOf('Record'), async (_context, request) => {
      const { clusterId, savedAtMs } = request as RecordBackupRequest
      if (clusterId !== member.identity.clusterId) {
        throw new BrokerError('ILLEGAL_OPERATION', 'the backup is of a group with another cluster id')
      }
      return { recorded: await group.record(savedAtMs) }
    }),
  ]
}

function definitionOf(name: string): CallDefinition {
  return callsOf('dledger.v1.Snapshots')[name] ?? broken('the service has the call', { name })
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof BrokerError)) throw error
}
