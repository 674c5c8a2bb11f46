/** The image without a configuration file: the command of the guide, and the programs of examples/testing. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { CHECKOUT } from '../../integration/package/installed-package.ts'
import { jobOf } from '../../integration/machines/machines.ts'
import { blocksUnder } from '../../integration/machines/manual.ts'
import { buildImage, startDocker } from '../docker.ts'
import { Hosts } from '../hosts.ts'

const HOST = 'docker'
const BUILT = '.interop/testing'
/** The image of Testcontainers' clean-up container cannot be pulled. */
const PRELUDE = `export TESTCONTAINERS_RYUK_DISABLED=true; built=/opt/checkout/${BUILT}`
const CLASSIC_SEND = `class Send {
  public static void main(String[] args) throws Exception {
    var producer = new org.apache.rocketmq.client.producer.DefaultMQProducer("shop");
    producer.setNamesrvAddr("127.0.0.1:8081");
    producer.start();
    try {
      System.out.println(producer.send(new org.apache.rocketmq.common.message.Message("orders", new byte[1]), 30_000));
    } finally {
      producer.shutdown();
    }
  }
}`

const hosts = new Hosts([HOST])
const run = (script: string): Promise<string> => hosts.run(HOST, `${PRELUDE}\n${script}`)

afterAll(() => hosts.close())

beforeAll(async () => {
  await jobOf(spawn(join(import.meta.dirname, '..', 'build-examples.sh'), [join(CHECKOUT, BUILT)])).done
  await hosts.boot(HOST)
  await startDocker(hosts, HOST)
  await buildImage(hosts, HOST)
})

test('the default command fails without its configuration', async () => {
  await expect(run('docker run --rm dledger:local')).rejects.toThrow('/etc/dledger/member.yaml')
})

test('the command of the guide serves both protocols on the mapped port, and stops cleanly', async () => {
  const broker = hosts.start(HOST, blocksUnder('docs/using/testing.md', 'In a container').join(''))
  const cli = 'docker run --rm --network host dledger:local dledger-cli'
  await hosts.until(HOST, `${cli} topic create orders -e 127.0.0.1:8081`)
  const source = hosts.share('Send.java', CLASSIC_SEND)
  expect(await run(`$built/jre/bin/java -cp "$built/java/target/dependency/*" ${source}`)).toContain(
    'SEND_OK',
  )
  await run('docker stop $(docker ps -q)')
  await broker.done
})

test('the JUnit example passes', async () => {
  const output = await run(`cd $built/java/target
    $built/jre/bin/java -cp 'test-classes:dependency/*' org.junit.platform.console.ConsoleLauncher execute -c OrdersTest`)
  expect(output).toContain(' 1 tests successful')
})

test('the pytest example passes', async () => {
  const output = await run(
    '$built/python/bin/python -m pytest -p no:cacheprovider /opt/checkout/examples/testing/python',
  )
  expect(output).toContain('1 passed')
})

test('the Go example passes', async () => {
  expect(await run('$built/orders.test -test.v')).toContain('--- PASS: TestAnOrderArrives')
})
