import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { isLeftBy, prefixOf } from '../../../jepsen-like/cluster/resource-names.ts'
import { haveNetem, hostsIn } from '../../../jepsen-like/remote.ts'
import { shellWord } from '../../../src/base/text/shell-word.ts'

test('members are the lines with a port; hosts of clients, comments and empty lines are passed over', () => {
  const text = '# mine\n\n10.0.0.1:8081 ssh root@10.0.0.1\n10.0.0.9 ssh root@10.0.0.9\n'
  expect(hostsIn(text)).toEqual([{ endpoint: '10.0.0.1:8081', command: 'ssh root@10.0.0.1' }])
})

test('a member may have a name or an IPv6 address, and further ports', () => {
  const hosts = hostsIn(
    'vm1:8081,40911 ssh vm1\n#vm2:8081 ssh vm2\n[fd00::3]:8081 ssh vm3\n[fd00::9] ssh ws\n',
  )
  expect(hosts.map(({ endpoint }) => endpoint)).toEqual(['vm1:8081', '[fd00::3]:8081'])
})

test('what a run made on its host is known by its name, while the maker lives and when it is gone', () => {
  const own = `${prefixOf(process.pid)}n1`
  expect(isLeftBy(own, process.pid)).toBe(true)
  expect(isLeftBy(own)).toBe(false)
  expect(isLeftBy(`${prefixOf(2 ** 30)}disks`)).toBe(true)
  expect(isLeftBy('somebody-elses')).toBe(false)
})

test('whether packets can be slow is tried on each host and not here', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-hosts-'))
  const nodesFile = join(folder, 'nodes')
  /** A host where the program that tries it ends with this code. */
  const host = (id: number, code: number): string => {
    const programs = mkdtempSync(join(folder, 'host-'))
    writeFileSync(join(programs, 'unshare'), `#!/bin/sh\nexit ${code}\n`)
    chmodSync(join(programs, 'unshare'), 0o755)
    return `10.0.0.${id}:8081 /usr/bin/env PATH=${shellWord(programs)}:"$PATH"\n`
  }
  try {
    writeFileSync(nodesFile, host(1, 0) + host(2, 0))
    expect(await haveNetem(nodesFile)).toBe(true)
    writeFileSync(nodesFile, host(1, 0) + host(2, 2))
    expect(await haveNetem(nodesFile)).toBe(false)
  } finally {
    rmSync(folder, { recursive: true })
  }
})
