/**
 * @generated from proto/dledger/v1/snapshots.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

/** Backups, on the client port of every member. Errors as in Admin. */
export type SnapshotCalls = {
  /**
   * The state of this member as it is now and the log that it keeps, as a saved group: the parts one after the other
   * are the bytes of the file (docs/reference/storage-formats.md, "Backup file"). Its end says that it is whole. One at a time.
   */
  readonly Save: { readonly request: SaveSnapshotRequest; readonly response: SnapshotPart }
}

export type SaveSnapshotRequest = Readonly<Record<string, never>>

export interface SnapshotPart {
  readonly data: Uint8Array
}
