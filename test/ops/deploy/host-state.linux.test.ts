/** What `deploy` reads from a host and sends to it: facts, scripts and releases. The systemd lab runs the scripts. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { describe, expect, test } from 'vitest'
import { scriptOf } from '../../../src/ops/deploy/host-scripts.ts'
import { observeHosts } from '../../../src/ops/deploy/observe.ts'
import { classifyMember } from '../../../src/ops/situation/classify-hosts.ts'
import { archiveRelease } from '../../../src/ops/deploy/release/release.ts'
import { sshAgent } from '../../../src/ops/deploy/ssh-agent.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'
import { deploymentOf } from './deployment-model.ts'

const [SET] = deploymentOf('a').sets

describe('the facts of a host', () => {
  const observe = async (lines: string[]) => {
    const scripts: string[] = []
    const run = async (_, script) => (scripts.push(script), [...lines, 'end facts'].join('\n'))
    return { ...(await observeHosts([SET], sshAgent({ run }))).get('a'), script: scripts.join() }
  }

  test('give one file system to the mounts of a device, and to the datasets of a pool', async () => {
    const lines = ['ext4   8:1  /dev/a', 'ext4 8:1 /dev/a[/bound]', 'zfs 0:50 tank/a', 'zfs 0:51 tank/b']
    const { fileSystems } = await observe(lines.map((line, at) => `device /${at} ${btoa(`${line}\n`)}`))
    expect([...fileSystems.values()]).toEqual(['8:1', '8:1', 'tank', 'tank'])
  })

  test('are sorted by their kind', async () => {
    const identity = { clusterId: 'c', group: 'g0', memberId: 1, startCount: 2, members: [1] }
    const lines = [
      'Welcome',
      'program /p',
      'version 1.2.3',
      'file /key',
      `file /conf ${btoa('text')}`,
      'first-user 0a -',
      `mount /data ${btoa('/my disk\n')}`,
    ]
    const units = ['active u1', 'enabled u2', 'masked u3', 'pending u4', 'disabled u5']
    expect(
      await observe([...lines, ...units, `identity g0 ${btoa(JSON.stringify(identity))}`]),
    ).toMatchObject({
      program: '/p',
      version: '1.2.3',
      files: new Map(Object.entries({ '/key': '', '/conf': 'text' })),
      firstUserHash: '0a',
      mounts: new Map([['/data', '/my disk']]),
      identities: new Map([['g0', identity]]),
      active: new Set(['u1']),
      enabled: new Set(['u2']),
      masked: new Set(['u3']),
      pending: new Set(['u4']),
    })
  })

  test('include the identities, and a damaged one is no empty directory', async () => {
    expect((await observe([])).script).toContain('show identity g0 /var/lib/dledger/identity.json')
    expect((await observe([])).script).not.toContain('ip -brief')
    const facts = await observe([`identity g0 ${btoa('{')}`])
    expect(classifyMember(SET, SET.groups[0], 'a', facts)).toMatchObject({
      members: { is: 'damaged', fact: 'a: identity.json of g0 is damaged' },
    })
  })
})

describe('the script of an update', () => {
  const linesOf = (update: object): string[] =>
    scriptOf({ type: 'update', set: SET, files: [], restarts: [], enables: [], ...update })
      .split('\n')
      .filter((line) => /^(cp|touch|systemctl|mv|ln|rm) /.test(line))
      .map((line) => line.replace(/ 2>.*/, ''))

  test('saves old files before the stop, and switches files and the program while the server is stopped', () => {
    const files = [
      { path: '/old', text: 'a', access: 'public', before: 'b' },
      { path: '/new', text: 'a', access: 'public' },
    ]
    expect(linesOf({ files, program: '/r/dledger', restarts: ['u'], enables: ['dledger.target'] })).toEqual([
      'cp -p --backup=numbered /old /etc/dledger/previous',
      'touch /etc/dledger/restart-pending/u',
      'systemctl stop u',
      'mv -f /old.new /old',
      'mv -f /new.new /new',
      'ln -sfn /r/dledger-cli /usr/local/bin/dledger-cli',
      'ln -sfn /r/dledger /usr/local/bin/dledger',
      'systemctl daemon-reload',
      'systemctl --quiet enable dledger.target',
      'systemctl start u',
      'rm /etc/dledger/restart-pending/u',
      'systemctl start dledger.target',
    ])
  })

  test('without restarts stops and starts nothing', () => {
    expect(linesOf({})).toEqual(['systemctl daemon-reload'])
  })
})

describe('a release from an archive', () => {
  function archiveOf(version: string): string {
    const directory = temporaryDirectory()
    const inner = join(directory, 'top/lib/node_modules/dledger')
    mkdirSync(inner, { recursive: true })
    writeFileSync(join(inner, 'package.json'), JSON.stringify({ version }))
    mkdirSync(join(directory, 'top/node'))
    writeFileSync(join(directory, 'top/node/node'), '')
    execFileSync('tar', ['-czf', 'a.tar.gz', 'top'], { cwd: directory })
    return join(directory, 'a.tar.gz')
  }

  test('is staged and then renamed, unless the host has it', async () => {
    const release = archiveRelease(archiveOf('1.2.3'))
    expect(release.program).toMatch(/^\/opt\/dledger\/releases\/1\.2\.3-[\da-f]{12}\/bin\/dledger$/)
    const upload = async (answer: string) => {
      const scripts: string[] = []
      const run = async (_, script, { input } = {}) => (
        scripts.push(input ? (await buffer(input)).toString('hex', 0, 2) : script), answer
      )
      await release.upload({ run }, 'a')
      return scripts
    }
    const renamed = `mv -T /opt/dledger/releases/.upload ${release.program.replace('/bin/dledger', '')}`
    expect(await upload('host-node /usr/bin/node\n')).toEqual([
      expect.stringContaining('mkdir -p'),
      '1f8b',
      expect.stringContaining(renamed),
    ])
    // A host without a Node gets that of the archive first.
    expect((await upload('')).slice(1, -1)).toEqual(['1f8b', '1f8b'])
    expect(await upload('release-present\n')).toHaveLength(1)
  })

  test('is refused if its version cannot be a part of a path, or if it is no archive', () => {
    for (const path of [archiveOf('../1'), import.meta.filename])
      expect(() => archiveRelease(path)).toThrow('--package needs a readable archive')
  })
})
