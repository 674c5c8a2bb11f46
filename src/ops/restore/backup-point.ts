/** The port to the backups of a restore, and the point in them that it restores. */
import type { Writable } from 'node:stream'
import { z } from 'zod'
import type { PointChoice } from '../../backup/backup-reader.ts'

export const MANIFEST = z.object({ savedAtMs: z.int(), segmentBytes: z.int() })

/** Rule: a point names a backup, a file or a time, so that later backups do not change what it means. */
export const POINT = MANIFEST.extend({
  group: z.string(),
  backup: z.string().optional(),
  file: z.string().optional(),
  bytes: z.int(),
})
export type Point = z.output<typeof POINT>

export interface BackupSource {
  /** Rejects unless the directory has the chosen point with intact checksums. */
  find(group: string, choice: PointChoice): Promise<Point>
  /** Restores the point into a temporary directory and applies its log. */
  verify(point: Point): Promise<unknown>
  export(point: Point, output: Writable): Promise<unknown>
}
