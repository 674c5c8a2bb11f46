/** What `doctor` reports of encryption at rest, from the sysfs of a real kernel. */
import { expect, onTestFinished, test } from 'vitest'
import type { Finding } from '../../../src/ops/doctor/finding.ts'
import { Guest } from './guest.ts'

const CONFIG = {
  id: 1,
  data: '/data',
  members: [{ id: 1, client: '127.0.0.1:8081', peer: '127.0.0.1:40911' }],
}
const DOCTOR = '/opt/node --no-opt --no-sparkplug /opt/dledger/bin/dledger-cli.cjs doctor --json'

test('doctor finds dm-crypt directly below a directory, below a linear volume, and below swap', async () => {
  const guest = new Guest()
  onTestFinished(() => guest.remove())
  const first = await guest.addDevices(null)
  const second = await guest.addDevices(null)
  const plain = await guest.addDevices('ext4')
  await guest.powerOn()
  await guest.unlock(first.disk, 'first', { isNew: true })
  await guest.unlock(second.disk, 'second', { isNew: true })
  for (const command of [
    // LVM builds its volumes from the same target.
    "dmsetup create tables --table '0 131072 linear /dev/mapper/second 0'",
    "dmsetup create swap --table '0 8192 linear /dev/mapper/second 131072'",
    'mkswap /dev/mapper/swap; swapon /dev/mapper/swap',
    'mkfs.ext4 -q /dev/mapper/first 64M; mkfs.ext4 -q /dev/mapper/tables',
    `mkdir /data /fast; mount -t ext4 ${plain.disk} /data; mkdir /data/tables`,
    'mount -t ext4 /dev/mapper/tables /data/tables',
    'mount -t ext4 /dev/mapper/first /fast; mkdir /fast/log; ln -s /fast/log /data/log',
    `echo '${JSON.stringify(CONFIG)}' >/etc/member.yaml`,
  ])
    await guest.run(command)

  const [[json]] = await Promise.all([
    guest.nextOutput('doctor', plain.logFile, /{"level".*]}/),
    guest.run(`${DOCTOR} -c /etc/member.yaml | cat >${plain.terminal}`),
  ])
  const { findings } = JSON.parse(json) as { findings: Finding[] }
  expect(findings.filter(({ check }) => check === 'encryption')).toMatchObject([
    { level: 'ok', subject: '/data/log', message: 'on dm-crypt (first)' },
    { level: 'ok', subject: '/data/tables', message: 'on dm-crypt (second)' },
    { level: 'ok', subject: '/data/index', message: expect.stringMatching(/^unknown/) },
    { level: 'ok', subject: 'swap /dev/mapper/swap', message: 'on dm-crypt (second)' },
  ])
})
