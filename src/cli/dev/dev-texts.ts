/** What the development cluster says on the terminal. Pure: facts in, lines out. */
import { shellWord } from '../../base/text/shell-word.ts'
import {
  amqpEndpoints,
  clientEndpoints,
  groupName,
  memberName,
  metricsEndpoints,
  mqttEndpoints,
  namesrvEndpoint,
  remotingEndpoints,
  USER_FILE,
} from '../../ops/dev/dev-plan.ts'
import { cliCommand, devCommand } from '../../ops/program-path.ts'
import { killLine } from '../../ops/dev/process-texts.ts'
import type { Welcome } from '../../ops/dev/dev-cluster.ts'

/** The lines after the start: what runs, where to connect, what to try. */
export function welcomeText(welcome: Welcome): string {
  const { shape, folder, topic, processes } = welcome
  const members = shape.nodes === 1 ? '1 member' : `${shape.nodes} members`
  const leader = processes.find(({ name }) => name === memberName(shape, 0, welcome.leaderId))
  const { groups = 1 } = shape
  return [
    `dledger ${welcome.version}: a name server and ${groups === 1 ? 'a broker group' : `${groups} joined broker groups`} of ${members}, ready in ${(welcome.ms / 1_000).toFixed(1)} s.`,
    '',
    `  clients      ${clientEndpoints(shape).join('  ')}`,
    ...Array.from(
      { length: groups === 1 ? 0 : groups },
      (_, group) => `  ${groupName(group).padEnd(13)}${clientEndpoints(shape, group).join('  ')}`,
    ),
    `  name server  ${namesrvEndpoint(shape)}`,
    `  remoting     ${remotingEndpoints(shape).join('  ')}`,
    `  mqtt         ${optionalText(mqttEndpoints(shape), '--mqtt-port', 'TCP, TLS, WebSocket')}`,
    `  amqp         ${optionalText(amqpEndpoints(shape), '--amqp-port', 'JMS, AMQP 1.0')}`,
    ...metricsEndpoints(shape)
      .slice(0, 1)
      .map((endpoint) => `  console      http://${endpoint}  (or any other metrics address)`),
    `  metrics      ${optionalText(metricsEndpoints(shape), '--metrics-port', '/metrics, /livez, /readyz')}`,
    `  topic        ${topic}`,
    `  data, logs   ${folder}`,
    `  TLS          signed by ${welcome.caPath}`,
    ...(shape.hasAuth
      ? [`  credentials  required; those of the super user are in ${folder}/${USER_FILE}`]
      : []),
    `  processes    ${processes.map(({ name, pid }) => `${name} ${pid}`).join(', ')}`,
    '',
    'Connect a RocketMQ 5 client, with or without TLS:',
    ...languageLines(clientEndpoints(shape)),
    '',
    'Connect a classic client (DefaultMQProducer, RocketMQTemplate) or mqadmin:',
    `  export NAMESRV_ADDR=${namesrvEndpoint(shape)}`,
    '',
    'Try in another terminal:',
    ...(shape.hasAuth
      ? [`  export DLEDGER_PROFILE='${`${folder}/${USER_FILE}`.replaceAll("'", `'\\''`)}'`]
      : []),
    `  ${cliCommand()} produce ${shellWord(topic)} "first message"`,
    `  ${cliCommand()} consume ${shellWord(topic)} -g me -n 1`,
    `  ${cliCommand()} status`,
    ...(leader === undefined || (shape.isEphemeral && processes.length === 2)
      ? []
      : [`  ${killLine(leader.pid, welcome.windows)}    kills the leader, ${leader.name}`]),
    '',
    shape.isEphemeral
      ? 'Ctrl-C stops everything and deletes the data.'
      : `Ctrl-C stops everything and keeps the data; ${devCommand('--reset')} starts a new cluster.`,
  ].join('\n')
}

function optionalText(endpoints: readonly string[], flag: string, served: string): string {
  if (endpoints.length === 0) return `off: the default ports are taken; choose others with ${flag}`
  return `${endpoints.join('  ')}  (${served})`
}

/** How the clients of each language write the addresses; Node and C# use one only. */
export function languageLines(endpoints: readonly string[]): string[] {
  const one = endpoints[0] ?? ''
  if (endpoints.length === 1) return [`  Java, Go, Python, Rust, Node, C#, C++   ${one}`]
  return [
    `  Java, Go, Python, C++   ${endpoints.join(';')}   (Python with TLS: one address)`,
    `  Rust                    ${endpoints.join(',')}`,
    `  Node, C#                ${one}   (one address, or one DNS name for all)`,
  ]
}
