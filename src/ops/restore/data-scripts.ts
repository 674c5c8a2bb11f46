/** The scripts with which a restore measures a member's data directory, and replaces its contents. */
import { z } from 'zod'
import { shellWord } from '../../base/text/shell-word.ts'

/** Each may be a link or a mount point on another disk, so only its contents move. `tls` stays, because clients trust it. */
const DIRECTORIES = 'log tables index'
/** The identity is first: a member does not start on what remains without it. */
const FILES = 'identity.json* restore.json* failovers.json* meta meta.*'
const CONTENTS = 'find "$name/" -mindepth 1 -maxdepth 1 ! -name lost+found'
const KIB_AS_BYTES = z.coerce.number().transform((kib) => kib * 1_024)
/** A younger copy stays, because after several attempts at a restore only the first copy has the original data. */
export const COPY_DAYS = 7
const COPY_NAME = /^before-[\w.@-]+-[\da-f]{8}(?:\.part)?$/

/** The data that an earlier restore moved aside. */
export const COPY = z.object({ name: z.string().regex(COPY_NAME), bytes: z.int(), isExpired: z.boolean() })
export type Copy = z.output<typeof COPY>

export interface Room {
  /** Free on the disk of the log. */
  readonly freeBytes: number
  readonly usedBytes: number
  /** Free in the data directory once the present data has moved aside. */
  readonly asideFreeBytes: number
  readonly copies: readonly Copy[]
}

/** Prints what `parseRoom` reads. The directory need not exist. */
export function roomScript(data: string): string {
  return `\
data=${shellWord(data)} used=0 foreign=0
free() { p=$1; until [ -e "$p" ]; do p=$(dirname "$p"); done; df -Pk "$p/" | awk 'NR == 2 { print $4 }'; }
for name in ${DIRECTORIES}; do
  [ -d "$data/$name" ] || continue
  size=$(du -sk "$data/$name/" 2>/dev/null | cut -f 1 || true)
  used=$((used + size))
  [ "$(stat -c %d "$data/$name/")" = "$(stat -c %d "$data/")" ] || foreign=$((foreign + size))
done
for path in "$data"/before-*; do
  [ -d "$path" ] || continue
  echo "copy $(du -sk "$path" | cut -f 1) $((($(date +%s) - $(stat -c %Y "$path")) / 86400)) \${path##*/}"
done
echo "$(free "$data/log") $used $(($(free "$data") - foreign))"`
}

export function parseRoom(output: string): Room {
  const [freeBytes, usedBytes, asideFreeBytes] = z
    .tuple([KIB_AS_BYTES, KIB_AS_BYTES, KIB_AS_BYTES])
    .parse(output.trim().split(/\s/).slice(-3))
  const copies = [...output.matchAll(/^copy (\d+) (-?\d+) (.+)$/gm)]
    .map(([, kib, days, name = '']) => ({
      name,
      bytes: KIB_AS_BYTES.parse(kib),
      isExpired: Number(days) >= COPY_DAYS,
    }))
    .filter(({ name }) => COPY_NAME.test(name))
  return { freeBytes, usedBytes, asideFreeBytes, copies }
}

/** Deletes the expired copies. */
export function pruneScript(data: string, copies: readonly Copy[] = []): string {
  const paths = copies.filter(({ isExpired }) => isExpired).map(({ name }) => shellWord(`${data}/${name}`))
  return `rm -rf --one-file-system ${paths.join(' ')}`
}

/** Where the data from before the restore to `clusterId` is kept. */
export function asidePathOf(data: string, clusterId: string): string {
  return `${data}/before-${clusterId}`
}

/**
 * Empties the directory of a stopped member for the restore to `clusterId`. The kept data gets its final name only when it
 * is complete, so a repeat knows that whatever else it finds is an unfinished restore.
 */
export function clearScript(data: string, clusterId: string, keeps: boolean): string {
  const aside = shellWord(asidePathOf('.', clusterId))
  const keep = `if [ ! -e ${aside} ]; then
  mkdir -p ${aside}.part
  for name in ${FILES}; do [ ! -e "$name" ] || mv "$name" ${aside}.part; done
  for name in ${DIRECTORIES}; do
    mkdir -p ${aside}.part/$name
    [ ! -d $name ] || ${CONTENTS} -exec mv -t ${aside}.part/$name {} +
  done
  chown -R --reference=. ${aside}.part
  mv ${aside}.part ${aside}
  sync -f .
fi`
  return `\
umask 077
cd ${shellWord(data)}
${keeps ? keep : ''}
rm -f ${FILES}
for name in ${DIRECTORIES}; do [ ! -d $name ] || ${CONTENTS} -exec rm -rf {} +; done`
}
