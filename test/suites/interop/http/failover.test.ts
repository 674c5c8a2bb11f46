/** curl and PHP behind round-robin HAProxy. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import { freePort } from '../../../../harness/ports.ts'
import { killHard, track } from '../../../../harness/processes.ts'
import { WAIT } from '../../../../harness/wait.ts'

function start(program: string, ...args: string[]) {
  const child = spawn(program, args, { cwd: import.meta.dirname, stdio: ['ignore', 'pipe', 'inherit'] })
  track(child)
  onTestFinished(() => killHard(child))
  const lines: string[] = []
  createInterface(child.stdout).on('line', (line) => lines.push(line))
  return { lines, closed: once(child, 'close') }
}

test('through a leader kill, every confirmed send is delivered and none is stored twice', async () => {
  const group = await Group.start()
  onTestFinished(() => group.close())
  await group.createTopic('orders')
  const address = `127.0.0.1:${await freePort()}`
  const [config, stop] = [join(group.folder, 'haproxy.cfg'), join(group.folder, 'stop')]
  const settings = [
    'global\nmaxconn 100\nlisten api\nmode http\nbalance roundrobin\noption redispatch 1',
    'timeout connect 2s\ntimeout client 60s\ntimeout server 60s',
    `bind ${address}`,
    ...group.members.map(({ id, endpoint }) => `server m${id} ${endpoint} check`),
  ]
  writeFileSync(config, `${settings.join('\n')}\n`)
  start('haproxy', '-db', '-f', config)
  const topic = `http://${address}/v1/topics/orders`
  const producers = [
    start('bash', 'produce.sh', topic, stop),
    start('php', 'client.php', 'produce', topic, stop),
  ]
  const consumer = start('php', 'client.php', 'consume', topic, `${stop}-never`)
  const progress = () =>
    Promise.all(
      [...producers, consumer].map(({ lines }) =>
        expect.poll(() => lines.length, WAIT).toBeGreaterThan(lines.length + 20),
      ),
    )

  await progress()
  await (await group.leader()).signal('SIGKILL')
  await progress()
  writeFileSync(stop, '')
  for (const { closed } of producers) expect(await closed).toEqual([0, null])

  const confirmed = producers.flatMap(({ lines }) => lines)
  await expect.poll(() => new Set(consumer.lines), WAIT).toEqual(new Set(confirmed))
  const { queues } = await (await group.leader()).admin.describeTopic('orders')
  expect(queues.reduce((sum, { nextOffset }) => sum + nextOffset, 0)).toBe(confirmed.length)
})
