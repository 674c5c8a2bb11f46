/** `deploy` upgrades an open deployment of the last release, whose hosts are outside the private networks. */
import { afterAll, afterEach, expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../harness/releases.ts'
import { releasePackage } from '../../../jepsen-like/builds/build.ts'
import { copyPackage } from '../integration/package/installed-package.ts'
import { Lab, SERVERS } from './lab.ts'
import { Workstation } from './workstation.ts'

const STRANGER = '198.18.1.200'

const lab = new Lab()
const operator = new Workstation(lab, 'conf')

afterAll(() => lab.close())

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

/** Whether each host's client port answers a request from `localAddress`, or from the workstation's own address. */
function answers(localAddress = ''): Promise<string[]> {
  const ask = (host: string): string =>
    `http.get('http://${host}:8081/', { localAddress: '${localAddress}' }, (r) => r.resume() && console.log('yes')).on('error', () => console.log('no'))`
  return Promise.all(SERVERS.map(async (host) => (await operator.run(`node -e "${ask(host)}"`)).trim()))
}

test('the group keeps serving, and then admits only its hosts and the workstation', async () => {
  await lab.open()
  await lab.install(['workstation'], () => copyPackage(releasePackage(LAST_RELEASE.commit)))
  await lab.run('workstation', 'dledger init --hosts vm1,vm2,vm3 --out conf --insecure')
  // The disks are small.
  await operator.edit((file) =>
    file.set('settings', { log: { segmentBytes: '64MiB', diskReserveBytes: '64MiB' } }),
  )
  await operator.deploy()
  await operator.send('early')
  await lab.asRoot('workstation', `ip address add ${STRANGER}/32 dev lo`)
  expect(await answers(STRANGER)).toEqual(SERVERS.map(() => 'yes'))

  await lab.install(['workstation'], copyPackage)
  await operator.runUnderTraffic('dledger deploy conf --yes')
  await operator.expectServed('early')
  await operator.expectSettled()
  expect(await answers()).toEqual(SERVERS.map(() => 'yes'))
  expect(await answers(STRANGER)).toEqual(SERVERS.map(() => 'no'))
})
