/** `retention.hoursMax` on three members of a quiet group, judged by the bytes in their data directories. */
import { randomUUID } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { hasCode } from '../../../../src/store/has-code.ts'
import { AgingGroup } from './aging-group.ts'

test('the body, keys, tag and properties of an unconsumed message leave every disk in the stated time', async () => {
  const aging = await AgingGroup.start({ count: 3 })
  onTestFinished(() => aging.close())
  const { members } = aging.group
  // Random texts survive the compression of the tables.
  const markers = Array.from({ length: 4 }, () => randomUUID())
  const [body = '', key = '', tag = '', property = ''] = markers
  const found = (): number[] => members.map((member) => markersOnDisk(member, markers).size)
  await aging.admin.createTopic('personal', 1)
  await aging.send('personal', ['first'])
  await aging.consume('personal', 'reader', 1)
  await aging.send('personal', [body], { keys: [key], tag, properties: { name: property } })
  await aging.cli('config', 'set', 'retention.hoursMax', '10h', '--yes')
  await vi.waitFor(() => expect(found()).toEqual([4, 4, 4]), WAIT)

  aging.advance(0.75 * HOUR_MS)
  await aging.retainUntil(() => members.every((member) => filesOf(member).filter(isSegment).length === 2))
  expect([found(), await aging.storedCount('personal')]).toEqual([[4, 4, 4], 2])

  aging.advance(10.25 * HOUR_MS)
  await aging.retainUntil(() => found().every((count) => count === 0))
  await aging.send('personal', ['next'])
  expect(await aging.consume('personal', 'reader', 1)).toEqual(['next'])
})

function filesOf({ dataFolder }: Member): string[] {
  return readdirSync(dataFolder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
}

function isSegment(path: string): boolean {
  return path.endsWith('.segment')
}

function markersOnDisk(member: Member, markers: readonly string[]): Set<string> {
  const found = new Set<string>()
  for (const path of filesOf(member)) {
    try {
      const bytes = readFileSync(path)
      for (const marker of markers) if (bytes.includes(marker)) found.add(marker)
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error
    }
  }
  return found
}
