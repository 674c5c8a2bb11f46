/** Reads and atomically replaces a small JSON file in the log directory. */
import type { z } from 'zod'
import { utf8, utf8Text } from '../../base/bytes.ts'
import type { Disk } from '../../base/ports.ts'
import { readIfReadable } from '../../store/read-fully.ts'
import { LOG_FOLDER } from '../log/files/segment.ts'

export async function readJson<T extends object>(
  disk: Disk,
  name: string,
  schema: z.ZodType<T>,
): Promise<T | 'absent' | 'damaged'> {
  if (!(await disk.list(LOG_FOLDER)).includes(name)) return 'absent'
  const file = await disk.open(`${LOG_FOLDER}/${name}`, { create: false })
  try {
    const bytes = await readIfReadable(file, new Uint8Array(await file.size()), 0)
    return bytes === undefined ? 'damaged' : parse(bytes, schema)
  } finally {
    await file.close()
  }
}

export async function replaceJson(disk: Disk, name: string, value: object): Promise<void> {
  const path = `${LOG_FOLDER}/${name}`
  const bytes = utf8(`${JSON.stringify(value)}\n`)
  const file = await disk.open(`${path}.new`, { create: true })
  try {
    await file.write([bytes], 0)
    await file.truncate(bytes.byteLength)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(`${path}.new`, path)
  await disk.syncFolder(LOG_FOLDER)
}

function parse<T>(bytes: Uint8Array, schema: z.ZodType<T>): T | 'damaged' {
  try {
    return schema.parse(JSON.parse(utf8Text(bytes)))
  } catch {
    return 'damaged'
  }
}
