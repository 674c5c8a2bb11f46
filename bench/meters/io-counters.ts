/** The bytes that a process has written to storage and moved over TCP, as Linux reports them. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

/** TCP payload of the connections that are open now, without packet headers. */
export interface TcpBytes {
  readonly sent: number
  readonly received: number
}

/** Bytes that the process has caused to be written to the storage layer, in whole pages. */
export function writtenBytes(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1])
}

/** The totals of each process, in order. Needs `ss` from iproute2. */
export function tcpBytes(pids: readonly number[]): TcpBytes[] {
  const text = execFileSync('ss', ['--tcp', '--info', '--numeric', '--processes', '--oneline'], {
    encoding: 'utf8',
  })
  return pids.map((pid) => tcpBytesIn(text, pid))
}

/** Adds up the sockets of one process in the output of `ss`, which omits a counter that is 0. */
export function tcpBytesIn(text: string, pid: number): TcpBytes {
  const sockets = text.split('\n').filter((line) => line.includes(`pid=${pid},`))
  const total = (counter: RegExp): number =>
    sockets.reduce((sum, line) => sum + Number(counter.exec(line)?.[1] ?? 0), 0)
  return { sent: total(/\bbytes_sent:(\d+)/), received: total(/\bbytes_received:(\d+)/) }
}
