/** The agent for Mosquitto's programs. A connection is a `mosquitto_sub`, and each publish request runs a `mosquitto_pub`. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { received, serve } from './protocol.mjs'

const FORMAT = 'message|%t|%p|%q|%r|%S|%C|%R|%D|%E|%P'
/** `mosquitto_sub` cannot connect without subscribing. */
const UNUSED = { filter: 'unused', qos: 0 }

const clients = new Map()

process.on('exit', () => {
  for (const { child } of clients.values()) child.kill('SIGKILL')
})

await serve({
  async connect({ name, version, servers, clientId, persistent, will, subscription = UNUSED }) {
    const [host, port] = servers[0].split(':')
    const server = ['-h', host, '-p', port, '-V', version === 5 ? '5' : '311']
    const { filter, qos, identifier } = subscription
    const args = [...server, '-d', '-F', FORMAT, '-i', clientId, '-t', filter, '-q', qos]
    if (persistent) args.push('-c', ...(version === 5 ? ['-x', 3_600] : []))
    if (will) args.push('--will-topic', will.topic, '--will-payload', will.payload, '--will-qos', 1)
    if (identifier) args.push('-D', 'subscribe', 'subscription-identifier', identifier)
    // Only a debug line shows the SUBACK, and the program does not flush those.
    const child = spawn('stdbuf', ['-oL', 'mosquitto_sub', ...args], { stdio: ['ignore', 'pipe', 'inherit'] })
    const exited = once(child, 'exit')
    clients.set(name, { child, exited, server })
    await new Promise((resolve, reject) => {
      exited.then(([code]) => reject(new Error(`mosquitto_sub exited with code ${code}`)), reject)
      createInterface(child.stdout).on('line', (line) => {
        if (line.startsWith('message|')) received(name, messageOf(line))
        else if (line.startsWith('Subscribed')) resolve()
      })
    })
  },

  async publish({ name, topic, payloads, qos, retain, properties }) {
    const isOne = payloads.length === 1
    const args = [
      ...clients.get(name).server,
      '-t',
      topic,
      '-q',
      qos,
      ...(isOne ? ['-m', ...payloads] : ['-l']),
    ]
    if (retain) args.push('-r')
    if (properties) args.push(...propertyArguments(properties))
    const running = promisify(execFile)('mosquitto_pub', args)
    if (!isOne) running.child.stdin.end(`${payloads.join('\n')}\n`)
    // A refused publish is only a warning.
    const { stderr } = await running
    if (stderr !== '') throw new Error(stderr)
  },

  disconnect: ({ name }) => end(name, 'SIGINT'),
  drop: ({ name }) => end(name, 'SIGKILL'),
})

async function end(name, signal) {
  const { child, exited } = clients.get(name)
  child.kill(signal)
  await exited
}

function propertyArguments({ contentType, responseTopic, correlationData, expirySeconds, user }) {
  return [
    ['content-type', contentType],
    ['response-topic', responseTopic],
    ['correlation-data', correlationData],
    ['message-expiry-interval', expirySeconds],
    ...user.map((pair) => ['user-property', ...pair]),
  ].flatMap((property) => ['-D', 'publish', ...property])
}

function messageOf(line) {
  const [, topic, payload, qos, retain, identifier, ...rest] = line.split('|')
  const [contentType, responseTopic, correlationData, expiry, pairs] = rest
  const user = pairs.split(' ').map((pair) => pair.split(':'))
  const properties = { contentType, responseTopic, correlationData, expirySeconds: Number(expiry), user }
  return {
    topic,
    payload,
    qos: Number(qos),
    retain: retain === '1',
    identifier: Number(identifier),
    properties,
  }
}
