/** The scripts with which a restore measures a member's data directory, and pauses the backups. */
import { z } from 'zod'
import { shellWord } from '../../base/text/shell-word.ts'
import { BACKUP_TIMER_UNIT } from '../deploy/observe.ts'
import { BACKUP_UNIT } from '../deployment/host-set.ts'

/** A scheduled backup could prune the chosen point while it is being read. */
export const PAUSE_BACKUPS = `systemctl stop ${BACKUP_TIMER_UNIT} ${BACKUP_UNIT} 2>/dev/null || [ $? = 5 ]`
export const RESUME_BACKUPS = `if systemctl --quiet is-enabled ${BACKUP_TIMER_UNIT} 2>/dev/null; then systemctl start ${BACKUP_TIMER_UNIT}; fi`

const KIB_AS_BYTES = z.coerce.number().transform((kib) => kib * 1_024)
const COPY_NAME = /^before-[\w.@-]+$/

/** Data that was set aside earlier. No copy expires, so `isExpired` is true only in a journal of version 0.3.0. */
export const COPY = z.object({ name: z.string().regex(COPY_NAME), bytes: z.int(), isExpired: z.boolean() })
export type Copy = z.output<typeof COPY>

export interface Room {
  /** Free on the disk of the log. */
  readonly freeBytes: number
  /** The present data on that disk, without the copies. Above 0 if any disk has data. */
  readonly usedBytes: number
  readonly copies: readonly Copy[]
}

/** Prints what `parseRoom` reads. The directory need not exist, and its parts may be links to other disks. */
export function roomScript(data: string): string {
  return `\
data=${shellWord(data)} used=0
log=$data/log; until [ -e "$log" ]; do log=$(dirname "$log"); done
for name in log tables index; do
  [ -d "$data/$name" ] && ls -A "$data/$name/" | grep -vxE 'lost.found|before-.*' >/dev/null || continue
  if [ "$(stat -c %d "$data/$name/")" != "$(stat -c %d "$log/")" ]; then used=$((used + 1)); continue; fi
  used=$((used + $(du -sk --exclude='before-*' "$data/$name/" 2>/dev/null | cut -f 1 || true)))
done
for path in "$data"/before-*; do
  [ ! -d "$path" ] || echo "copy $(du -skL "$path" 2>/dev/null | cut -f 1 || true) \${path##*/}"
done
echo "$(df -Pk "$log/" | awk 'NR == 2 { print $4 }') $used"`
}

export function parseRoom(output: string): Room {
  const [freeBytes, usedBytes] = z
    .tuple([KIB_AS_BYTES, KIB_AS_BYTES])
    .parse(output.trim().split(/\s/).slice(-2))
  const copies = [...output.matchAll(/^copy (\d+) (.+)$/gm)]
    .map(([, kib, name = '']) => ({ name, bytes: KIB_AS_BYTES.parse(kib), isExpired: false }))
    .filter(({ name }) => COPY_NAME.test(name))
  return { freeBytes, usedBytes, copies }
}
