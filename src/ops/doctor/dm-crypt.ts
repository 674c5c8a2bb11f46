/**
 * Finds out from sysfs whether a directory or a swap area lies on dm-crypt. Needs no privileges. It cannot see the
 * encryption of a cloud volume or a drive, or below Btrfs and ZFS.
 */
import { readdir, readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ignoreMissing } from '../../store/has-code.ts'

/** The prefixes that cryptsetup gives to the UUIDs of encrypted volumes. Its VERITY and INTEGRITY volumes do not encrypt. */
const ENCRYPTED_UUID = /^CRYPT-(?:LUKS[12]|PLAIN|LOOPAES|TCRYPT|BITLK|FVAULT2)-/

/**
 * The names of the dm-crypt volumes that hold `path`, which may itself be a block device. The list is empty unless all
 * of its blocks pass through one of them.
 */
export async function cryptVolumesOf(path: string, sysfs = '/sys'): Promise<readonly string[]> {
  const file = await stat(path, { bigint: true })
  const number = deviceNumberText(file.isBlockDevice() ? file.rdev : file.dev)
  // Btrfs, ZFS, overlays and network file systems have device numbers that sysfs does not list.
  const device = await realpath(join(sysfs, 'dev', 'block', number)).catch(ignoreMissing)
  return device === undefined ? [] : [...new Set(await volumesBelow(device))]
}

/** The paths of the active swap files and devices. */
export async function swapAreas(table = '/proc/swaps'): Promise<readonly string[]> {
  const [, ...rows] = (await readFile(table, 'utf8')).trim().split('\n')
  // The kernel writes white space and backslashes in a path as octal escapes.
  const unescape = (_: string, octal: string): string => String.fromCharCode(Number.parseInt(octal, 8))
  return rows.map((row) => row.replace(/\s.*/, '').replaceAll(/\\([0-7]{3})/g, unescape))
}

/** `MAJOR:MINOR`, in the bit layout of makedev(3). */
export function deviceNumberText(device: bigint): string {
  const major = ((device >> 8n) & 0xfffn) | ((device >> 32n) & 0xffff_f000n)
  const minor = (device & 0xffn) | ((device >> 12n) & 0xffff_ff00n)
  return `${major}:${minor}`
}

/** `device` is a directory of sysfs. LVM and RAID devices list the devices that they are built from in `slaves`. */
async function volumesBelow(device: string): Promise<readonly string[]> {
  const attribute = (name: string): Promise<string | undefined> =>
    readFile(join(device, name), 'utf8').then((text) => text.trim(), ignoreMissing)
  if (ENCRYPTED_UUID.test((await attribute('dm/uuid')) ?? '')) return [(await attribute('dm/name')) ?? device]
  if ((await attribute('partition')) !== undefined) return volumesBelow(dirname(device))
  const names = (await readdir(join(device, 'slaves')).catch(ignoreMissing)) ?? []
  const parts = await Promise.all(
    names.map(async (name) => volumesBelow(await realpath(join(device, 'slaves', name)))),
  )
  return parts.every((volumes) => volumes.length > 0) ? parts.flat() : []
}
