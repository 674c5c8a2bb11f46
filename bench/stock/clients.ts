/** Builds and starts the drivers of the stock clients. */
import { join } from 'node:path'
import { compileJava, mavenJars, runTool } from '../../harness/java.ts'
import { projectFolder } from '../../harness/processes.ts'
import { Driver } from '../job/driver.ts'

const SOURCES = join(projectFolder(), 'bench', 'stock')
/** The module that pins the version of the Go client. */
const GO_MODULE = join(projectFolder(), 'test', 'suites', 'interop', 'go')
const JVM = ['-Xms1g', '-Xmx1g', '-XX:+UseParallelGC']

export const CLIENTS = [
  { name: 'java-classic', language: 'java', protocol: 'classic' },
  { name: 'java-grpc', language: 'java', protocol: 'grpc' },
  { name: 'go-grpc', language: 'go', protocol: 'grpc' },
] as const

export type StockClient = (typeof CLIENTS)[number]

/** One driver serves all systems, so it is equally warm for each. The client logs into `folder`. */
export async function startDriver(
  { name, language, protocol }: StockClient,
  jars: string,
  folder: string,
): Promise<Driver> {
  if (language === 'java') {
    const classPath = await compileJava(await clientJars(jars), [join(SOURCES, 'Stock.java')], folder)
    return new Driver(name, 'java', [...JVM, `-Duser.home=${folder}`, '-cp', classPath, 'Stock', protocol])
  }
  const env = { ...process.env, HOME: folder, 'rocketmq.client.logRoot': folder }
  return new Driver(name, await buildGoDriver(), [], env)
}

/** Afterward, `startDriver` needs no network. */
export async function downloadClient({ language }: StockClient, jars: string): Promise<void> {
  await (language === 'java' ? clientJars(jars) : buildGoDriver())
}

/** The directory of the Java clients' jars: `given`, or if that is empty, one that Maven fills on first use. */
async function clientJars(given: string): Promise<string> {
  return given || mavenJars(join(SOURCES, 'pom.xml'), 'push')
}

async function buildGoDriver(): Promise<string> {
  const program = join(projectFolder(), '.apache', 'stock-go')
  await runTool('go', ['build', '-C', GO_MODULE, '-o', program, join(SOURCES, 'stock.go')])
  return program
}
