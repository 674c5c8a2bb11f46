/** The move of a log to a disk of its own, as docs/operating/disks.md describes it, on hosts that run systemd. */
import { readFileSync } from 'node:fs'
import { afterAll, afterEach, expect, test } from 'vitest'
import { copyPackage } from '../integration/package/installed-package.ts'
import { Lab, SERVERS } from './lab.ts'
import { Workstation } from './workstation.ts'

const MOVE = /```sh\n(.*?)```/s.exec(readFileSync('docs/operating/disks.md', 'utf8'))?.[1]
const MOUNT = 'mount --bind /mnt/device /mnt/fast'
const RESTORE = 'dledger restore conf --from backups --yes'

const lab = new Lab(SERVERS)
const operator = new Workstation(lab, 'conf')

afterAll(() => lab.close())

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

test('deploy and restore serve a log behind a link, and refuse the host while that disk is not mounted', async () => {
  await lab.open()
  await lab.install(['workstation'], copyPackage)
  await lab.run('workstation', 'dledger init --hosts vm1,vm2,vm3 --out conf')
  await operator.edit((file) =>
    file.set('settings', { log: { segmentBytes: '64MiB', diskReserveBytes: '64MiB' } }),
  )
  await operator.deploy()
  await operator.send('early')
  await lab.asRoot(
    'vm1',
    `mkdir /mnt/device /mnt/fast\nmount -t tmpfs -o size=400m none /mnt/device\n${MOUNT}\n${MOVE}`,
  )
  await expect(lab.asRoot('vm1', 'systemctl start dledger-broker')).rejects.toThrow('dledger-broker')
  expect(await lab.asRoot('vm1', 'journalctl -u dledger-broker')).toContain(
    'ReadWritePaths has /mnt/fast/log',
  )
  await lab.asRoot('vm1', 'systemctl stop dledger-broker')
  await operator.deploy()
  await operator.expectSettled()
  await operator.run('dledger-cli snapshot backup backups')

  await lab.asRoot('vm1', 'systemctl stop dledger-broker\numount /mnt/fast')
  for (const command of ['dledger deploy conf --yes', RESTORE])
    expect(await operator.harmlessRefusal(command, SERVERS)).toContain('vm1: /mnt/fast is not mounted')
  await lab.asRoot('vm1', MOUNT)
  await operator.run(RESTORE)
  await operator.expectServed('early')
  await operator.expectSettled()
  expect(await lab.asRoot('vm1', 'ls /mnt/fast/log')).toMatch(/\.segment.*before-/s)
})
