/** docs/operating/upgrade.md on three hosts that the last release has deployed. The tests build on each other. */
import { X509Certificate } from 'node:crypto'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { LAST_RELEASE } from '../../../harness/releases.ts'
import { releasePackage } from '../../../jepsen-like/builds/build.ts'
import { DAY_MS } from '../../../src/base/units.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { copyPackage } from '../integration/package/installed-package.ts'
import { blocksUnder } from '../integration/machines/manual.ts'
import { Lab, SERVERS } from './lab.ts'
import { Workstation } from './workstation.ts'

/** The programs of the last release, which the workstation keeps beside the new ones. */
const OLD = 'old/bin/dledger'
const OLD_CLI = 'old/bin/dledger-cli'
/** The disks are small. */
const LOG = { segmentBytes: '64MiB', diskReserveBytes: '64MiB' }

const lab = new Lab()
const operator = new Workstation(lab, 'conf')

interface MemberStatus {
  readonly version: string
  readonly formatLevel: number
}

const AS_SHOP = 'dledger-cli user list --profile shop.yaml --ca conf/ca.crt -e vm1:8081'

/** Rejects unless the old CLI finds the group healthy. */
async function members(): Promise<MemberStatus[]> {
  const status = await operator.run(`${OLD_CLI} status --wait healthy --timeout 3m --json`)
  return (JSON.parse(status) as { groups: { members: MemberStatus[] }[] }).groups.flatMap(
    (one) => one.members,
  )
}

/** The status of a scrape of each host, with further options of `https.get`. */
function scrapes(options: string): Promise<string[]> {
  const scrape = (host: string): string =>
    `https.get('https://${host}:5557/metrics', { ca: fs.readFileSync('conf/ca.crt'), ${options} }, (r) => process.stdout.write(String(r.resume().statusCode)))`
  return Promise.all(SERVERS.map((host) => operator.run(`node -e "${scrape(host)}"`)))
}

async function hostsWithCaKey(): Promise<string[]> {
  const line = (await operator.run('sed -n 2p conf/ca.key')).trim()
  const found = await Promise.all(
    SERVERS.map((host) =>
      lab.asRoot(host, `grep -rlF '${line}' /etc/dledger /opt/dledger /home /tmp || true`),
    ),
  )
  return SERVERS.filter((_, at) => found[at]?.trim() !== '')
}

beforeAll(async () => {
  await lab.open()
  await lab.install(['workstation'], () => copyPackage(releasePackage(LAST_RELEASE.commit)))
  await lab.run('workstation', 'cp -R /usr/local old\ndledger init --hosts vm1,vm2,vm3 --out conf')
  await operator.edit((file) => file.set('settings', { log: LOG }))
  await operator.deploy()
  await operator.send('early')
  await operator.run('dledger-cli snapshot backup backups\ndledger-cli snapshot save before-upgrade.dls')
  await lab.install(['workstation'], copyPackage)
})

afterAll(() => lab.close())

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

test('a canary is rolled back by the old version, under traffic', async () => {
  await operator.runUnderTraffic('dledger deploy conf --yes --canary', OLD_CLI)
  expect((await members()).filter(({ version }) => version !== LAST_RELEASE.version)).toHaveLength(1)
  expect(await hostsWithCaKey()).toEqual(SERVERS)
  expect((await scrapes('')).toSorted()).toEqual(['200', '200', '401'])
  await operator.runUnderTraffic(`${OLD} deploy conf --yes --allow-downgrade`, OLD_CLI)
  const old = { version: LAST_RELEASE.version, formatLevel: LAST_RELEASE.level }
  expect(await members()).toMatchObject(SERVERS.map(() => old))
})

test('a directory without the key of the CA changes no host until it has pulled the key', async () => {
  await operator.run('rm conf/ca.key conf/*/ca.key')
  expect(await operator.harmlessRefusal('dledger deploy conf --yes', SERVERS)).toContain('pull conf')
  await operator.run('dledger pull conf')
})

test('a plain deploy upgrades all hosts under the traffic of the old CLI', async () => {
  await operator.runUnderTraffic('dledger deploy conf --yes', OLD_CLI)
  const upgraded = { version: (await operator.run('dledger --version')).trim(), formatLevel: NEWEST_LEVEL }
  await expect.poll(members, { timeout: 180_000 }).toMatchObject(SERVERS.map(() => upgraded))
  await operator.expectServed('early')
  await operator.expectSettled()
})

test('only the workstation has the key of the CA, and all certificates last two more years', async () => {
  expect(await hostsWithCaKey()).toEqual([])
  expect((await operator.run('find conf -name ca.key')).trim()).toBe('conf/ca.key')
  for (const host of SERVERS) {
    for (const name of ['member', 'namesrv']) {
      const { validTo } = new X509Certificate(await lab.asRoot(host, `cat /etc/dledger/secrets/${name}.crt`))
      expect(Date.parse(validTo) - Date.now(), `${name} on ${host}`).toBeGreaterThan(730 * DAY_MS)
    }
  }
})

test('the metrics need the user of the generated scrape configuration', async () => {
  const [job] = parse(await operator.run('cat conf/prometheus-scrape.yaml')).scrape_configs
  expect(job.static_configs).toEqual([{ targets: SERVERS.map((host) => `${host}:5557`) }])
  expect(await scrapes('')).toEqual(['401', '401', '401'])
  const { username, password_file } = job.basic_auth
  expect(await scrapes(`auth: '${username}:$(cat conf/${password_file})'`)).toEqual(['200', '200', '200'])
})

test('the old version no longer changes the hosts', async () => {
  // Only a higher format level rules out a downgrade that the operator allows.
  const flag = LAST_RELEASE.level < NEWEST_LEVEL ? ' --allow-downgrade' : ''
  await operator.harmlessRefusal(`${OLD} deploy conf --yes${flag}`, SERVERS)
})

test('a backup directory that the old CLI began and continues is restored', async () => {
  await operator.send('late')
  await operator.run('dledger-cli user create shop --super --save shop.yaml')
  await operator.run(`${OLD_CLI} snapshot backup backups\ndledger restore conf --from backups --yes`)
  for (const name of ['early', 'late']) await operator.expectServed(name)
  await operator.run(
    `if grep -rF "$(grep -oE '[0-9a-f]{48}' shop.yaml)" backups; then exit 1; fi\n${AS_SHOP}`,
  )
})

test('without the secret of its time, that backup restores all but the secrets', async () => {
  onTestFinished(() => operator.run('mv admin.yaml conf/admin.yaml').then(() => undefined))
  await operator.run(
    `cp -p conf/admin.yaml .\nsed -i 's/^secretKey:.*/secretKey: a new secret/' conf/admin.yaml`,
  )
  const restore = 'dledger restore conf --from backups --yes'
  await expect(operator.run(restore)).rejects.toThrow('--without-secrets')
  expect(await operator.run(`${restore} --without-secrets 2>&1`)).toMatch(/cannot sign in: admin, .*shop/)
  await operator.expectServed('late')
  await expect(operator.run(AS_SHOP)).rejects.toThrow('the secret key is wrong')
})

test('the backup from before the upgrade takes the hosts back to the old version', async () => {
  const [byHand = ''] = blocksUnder('docs/operating/recovery.md', 'Restoring by hand')
  const restore = byHand
    .replace(/^.*(snapshot export|systemctl start).*\n/gm, '')
    .replace('point.dls', 'before-upgrade.dls')
  for (const host of SERVERS) await lab.asRoot(host, 'systemctl stop dledger-broker')
  await operator.run(`${restore}${OLD} deploy conf --yes --allow-downgrade`)
  const old = { version: LAST_RELEASE.version, formatLevel: LAST_RELEASE.level }
  expect(await members()).toMatchObject(SERVERS.map(() => old))
  await operator.expectServed('early')
})
