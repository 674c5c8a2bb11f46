/** Apache RocketMQ's gRPC proxy. */
import type { ChildProcess } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { OPENS } from '../../harness/apache.ts'
import { startJava } from '../../harness/java.ts'
import { serverPort } from '../../harness/ports.ts'
import { eventually } from '../../harness/wait.ts'
import type { Subject } from '../classic/subject.ts'
import { runLoad } from '../load/run-load.ts'

const TOPIC = 'bench'
export const JVM = ['-Xms1g', '-Xmx1g', '-XX:MaxDirectMemorySize=2g', '-XX:+UseG1GC']

export interface Proxy {
  readonly address: string
  readonly process: ChildProcess
}

/** Creates `TOPIC`, and returns when the proxy accepts sends to it. */
export async function startProxy(classPath: string, folder: string, broker: Subject): Promise<Proxy> {
  await broker.createTopic(TOPIC)
  const [port, file] = [await serverPort(), join(folder, 'proxy.json')]
  const config = {
    rocketMQClusterName: 'DefaultCluster',
    namesrvAddr: broker.nameServer,
    grpcServerPort: port,
    remotingListenPort: await serverPort(),
    enableTopicMessageTypeCheck: false,
  }
  writeFileSync(file, JSON.stringify(config))
  const main = [
    'org.apache.rocketmq.proxy.ProxyStartup',
    '-pm',
    'cluster',
    '-pc',
    file,
    '-n',
    broker.nameServer,
  ]
  const proxy = startJava(classPath, join(folder, 'proxy'), [...JVM, ...OPENS, ...main])
  const address = `127.0.0.1:${port}`
  await eventually(async () => {
    const { load } = await runLoad({ addresses: [address], topic: TOPIC, seconds: 2, warmSeconds: 0 }, [])
    if (load.calls === 0) throw new Error(`Apache's proxy accepts no send (${load.lastError}): see ${folder}`)
  })
  return { address, process: proxy }
}
