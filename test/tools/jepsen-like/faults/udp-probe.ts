/** A process in a member's network namespace that sends datagrams on request and reports those that arrive. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { MemberHost } from '../../../../jepsen-like/cluster/namespaces.ts'

const PROGRAM = `
  const socket = require('dgram').createSocket({ type: 'udp4', recvBufferSize: 2 ** 20 })
  socket.on('message', (bytes) => {
    const { tag, from, sentMs } = JSON.parse(bytes)
    process.send({ tag, from, delayMs: Date.now() - sentMs })
  })
  process.on('message', ({ host, ...facts }) =>
    socket.send(JSON.stringify({ ...facts, sentMs: Date.now() }), 7000, host, () => {}))
  process.on('disconnect', () => process.exit())
  socket.bind(7000, () => process.send('ready'))`

interface Arrival {
  readonly tag: string
  readonly from: number
  readonly delayMs: number
}

export interface Probe {
  readonly host: string
  send(to: Probe, tag: string): void
  arrivals(tag: string): Arrival[]
}

/** The process ends when its namespace is removed. */
export async function startProbe({ id, host, prefix }: MemberHost): Promise<Probe> {
  const [program, ...args] = [...prefix, process.execPath, '-e', PROGRAM]
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
  await once(child, 'message')
  const all: Arrival[] = []
  child.on('message', (arrival: Arrival) => all.push(arrival))
  return {
    host,
    send: (to, tag) => void child.send({ host: to.host, from: id, tag }),
    arrivals: (tag) => all.filter((arrival) => arrival.tag === tag),
  }
}
