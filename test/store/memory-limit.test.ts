import { expect, test } from 'vitest'
import { detectMemoryLimit } from '../../src/store/memory-limit.ts'

const V2 = '30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n'
const v1 = (root: string): string =>
  `31 24 0:27 / /cg/cpu rw - cgroup cgroup rw,cpu\n32 24 0:28 ${root} /cg/my\\040memory rw - cgroup cgroup rw,memory\n${V2}`

function detect(cgroup: string, mountinfo: string, files: Record<string, string>): number | undefined {
  const all: Record<string, string> = {
    '/proc/self/cgroup': cgroup,
    '/proc/self/mountinfo': mountinfo,
    ...files,
  }
  return detectMemoryLimit((path) => all[path] ?? '')
}

test('in cgroup v2, the lowest limit of the cgroup and its ancestors counts', () => {
  const files = { '/sys/fs/cgroup/a/b/memory.max': 'max\n', '/sys/fs/cgroup/a/memory.max': '500\n' }
  expect(detect('0::/a/b\n', V2, files)).toBe(500)
  expect(detect('0::/a/b\n', V2, { ...files, '/sys/fs/cgroup/a/b/memory.high': '400\n' })).toBe(400)
  expect(detect('0::/c\n', V2, files)).toBeUndefined()
})

test('in a cgroup namespace, the limit is at the mount point', () => {
  expect(detect('0::/\n', V2, { '/sys/fs/cgroup/memory.max': '500\n' })).toBe(500)
})

test('in cgroup v1, a hidden ancestor counts, and the value for no limit does not', () => {
  const cgroup = '5:cpu:/other\n4:memory:/docker/x\n0::/\n'
  const none = { '/cg/my memory/memory.limit_in_bytes': '9223372036854771712\n' }
  expect(detect(cgroup, v1('/docker/x'), none)).toBeUndefined()
  const stat = { '/cg/my memory/memory.stat': 'rss 1\nhierarchical_memory_limit 700\n' }
  expect(detect(cgroup, v1('/docker/x'), { ...none, ...stat })).toBe(700)
  expect(detect(cgroup, v1('/'), { '/cg/my memory/docker/memory.limit_in_bytes': '600\n' })).toBe(600)
})

test('the mount of another cgroup, or a system without cgroups, gives no limit', () => {
  expect(
    detect('4:memory:/a\n', v1('/b'), { '/cg/my memory/memory.limit_in_bytes': '600\n' }),
  ).toBeUndefined()
  expect(detect('', '', {})).toBeUndefined()
})
