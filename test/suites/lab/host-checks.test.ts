/** `dledger deploy` on hosts that are unfit or minimal. The tests of a lab build on each other. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { releaseBuild } from '../../../jepsen-like/builds/build.ts'
import { copyPackage } from '../integration/package/installed-package.ts'
import { Lab, SERVERS } from './lab.ts'
import { Workstation } from './workstation.ts'

/** The last release that checked its upload only as root. */
const RELEASE = '5635660f1aeea828444b446138d22a584eae96ef'
const DEPLOY = 'dledger deploy conf --yes'
/** As on a minimal RHEL, `tar` is missing and the path of `sudo` lacks /usr/local. */
const MINIMAL = `rm /bin/tar
echo 'Defaults secure_path=/sbin:/bin:/usr/sbin:/usr/bin' >/etc/sudoers.d/path`

let lab: Lab
let operator: Workstation

/** Gives `host` the workstation's Node in `directory`, and links it into the PATH. */
function installNode(host: string, directory: string): Promise<string> {
  return lab.asRoot(
    host,
    `mkdir -p ${directory}; tar -C ${directory} -xf /opt/share/dledger.tar bin/node
ln -s ${directory}/bin/node /usr/local/bin/node`,
  )
}

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

describe('three hosts', () => {
  beforeAll(async () => {
    lab = new Lab()
    operator = new Workstation(lab, 'conf')
    await lab.open()
    await lab.install(['workstation'], () => copyPackage(releaseBuild(RELEASE)))
    await installNode('vm1', '~root/.nvm')
    await installNode('vm2', '/opt/node')
    // Every user can run this one, but not under the units' ProtectHome.
    await installNode('vm3', '~admin/node')
    await lab.run('workstation', 'dledger init --hosts vm1,vm2,vm3 --out conf')
    expect(await operator.refusal(DEPLOY)).toContain('node: Permission denied')
    await lab.install(['workstation'], copyPackage)
    for (const host of SERVERS) await lab.asRoot(host, MINIMAL)
  })

  afterAll(() => lab.close())

  test('have all their faults reported before any is changed', async () => {
    const library = '/usr/lib/*-linux-gnu/libstdc++.so.6'
    await lab.asRoot('vm1', 'mv /usr/sbin/runuser ~root')
    await lab.asRoot('vm2', 'mount -t tmpfs -o noexec none /opt/dledger')
    // The workstation's Node fails here as one that needs libnode.so does.
    await lab.asRoot('vm3', `rm ${library}`)
    const output = await operator.harmlessRefusal(DEPLOY, SERVERS)
    expect(output).toContain('vm1: the program runuser is missing')
    expect(output).toMatch(/vm2: this build does not run as the user dledger.*Permission denied/)
    expect(output).toMatch(/vm3: .*that of the workstation does not run.*libstdc\+\+/)
    await lab.asRoot('vm3', 'ldconfig\nrm /usr/lib/*-linux-gnu/libatomic.so.1')
    expect(await operator.harmlessRefusal(DEPLOY, SERVERS)).toContain('Install the package libatomic1')
    await lab.asRoot('vm1', 'mv ~root/runuser /usr/sbin')
    await lab.asRoot('vm2', 'umount /opt/dledger')
    await lab.asRoot('vm3', 'ldconfig')
  })

  test('get a Node where the service user cannot run theirs, also after an earlier release has failed', async () => {
    await operator.deploy()
    await operator.send('first')
    const nodes = 'find /opt/dledger/releases -maxdepth 3 -type f -name node | wc -l'
    expect((await Promise.all(SERVERS.map((host) => lab.asRoot(host, nodes)))).map(Number)).toEqual([1, 0, 1])
  })

  test('have a release repaired whose Node is gone', async () => {
    await lab.asRoot('vm2', 'systemctl stop dledger-broker\nrm -r /opt/node /usr/local/bin/node')
    await operator.deploy()
    await operator.expectServed('first')
  })
})

describe('a host with Debian 11', () => {
  beforeAll(async () => {
    lab = new Lab(['vm1'], 'bullseye')
    operator = new Workstation(lab, 'conf')
    await lab.open()
    await lab.install(['workstation'], copyPackage)
    await installNode('vm1', '~root/.nvm')
    await lab.asRoot('vm1', MINIMAL)
  })

  afterAll(() => lab.close())

  test('is deployed and upgraded from an archive, and its systemd knows every directive of the units', async () => {
    expect(await lab.asRoot('vm1', 'systemctl --version')).toMatch(/^systemd 247 /)
    await lab.run('workstation', 'dledger init --hosts vm1 --out conf')
    expect(await operator.deploy()).not.toContain('systemd')
    await operator.send('first')
    // A release has the layout of an archive.
    await operator.run(
      `scp -qr 'vm1:/opt/dledger/releases/*' archive; tar -c archive | gzip -1 >archive.tar.gz`,
    )
    expect(await operator.deploy('--package archive.tar.gz --allow-downtime')).toContain('upload')
    await operator.expectServed('first')
    // One unknown directive proves that systemd reports them.
    const unknown = await lab.asRoot(
      'vm1',
      `echo ProtectNothing=yes >>/etc/systemd/system/dledger-backup.timer
systemctl daemon-reload; systemctl show dledger-backup.service dledger-backup.timer >/dev/null
journalctl --sync; journalctl --output cat | grep ^/etc/systemd/system/dledger | sort -u`,
    )
    expect(unknown.trim().split('\n')).toEqual([expect.stringContaining('ProtectNothing')])

    await lab.powerOff('vm1')
    await lab.boot('vm1', 'unmounted')
    await expect(lab.asRoot('vm1', 'systemctl start dledger-broker')).rejects.toThrow('Assertion failed')
  })
})
