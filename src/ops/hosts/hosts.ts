/** Runs scripts as root on the hosts of a deployment, over ssh. */
import { spawn } from 'node:child_process'
import type { Readable, Writable } from 'node:stream'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { checkSshTemplate, HOST_PLACEHOLDER, SSH_DEFAULT } from './ssh-template.ts'
import { SilenceError } from '../probe.ts'

const TIMEOUT_MS = 300_000
const ERROR_LENGTH_MAX = 4_000
/** The exit code of `timeout`. */
const TIMED_OUT = 124
const SSH_FAILED = 255
/** OpenSSH has one exit code for all of its failures, so only these lines distinguish a silent host from one that rejects us. */
const SSH_SILENCE =
  /^(?:ssh: Could not resolve hostname |Connection timed out during banner exchange|Timeout, server \S+ not responding|(?:ssh: connect to host \S+ port \d+|channel \d+: open failed: connect failed): (?:Connection refused|(?:Connection|Operation) timed out|No route to host|Invalid argument|Permission denied|Network is unreachable|Host is (?:down|unreachable)|Name or service not known|Temporary failure in name resolution))/m
const DENIAL = /denied|forbidden|unauthori[sz]ed|not permitted|password|certificate|credential|^sudo:/im
/** The first line that a script writes to standard error. It proves that the host runs. */
const STARTED = 'dledger: script started'
/** The PATH is that of systemd's units. */
const PRELUDE = `set -euo pipefail; umask 022; cd /
echo '${STARTED}' >&2
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
fail() { echo "$1" >&2; exit 1; }`

export interface RunOptions {
  readonly input?: string | Readable
  /** Receives the standard output in place of the result, and is ended with it. */
  readonly output?: Writable
  readonly timeoutMs?: number
}

export interface Hosts {
  /**
   * Runs a bash script, which ends at the first failure and can call `fail MESSAGE`. The script travels on standard
   * input, so it may hold secrets. Resolves with its standard output, or rejects with `BrokerError` INCOMPLETE,
   * which is a `SilenceError` if the host is silent.
   */
  run(host: string, script: string, options?: RunOptions): Promise<string>
}

/** `template` is the value of `--ssh`. Throws `UsageError` if it is malformed. */
export function sshHosts(template: string = process.env['DLEDGER_SSH'] || SSH_DEFAULT): Hosts {
  checkSshTemplate(template)
  return {
    run: (host, script, { input = '', output, timeoutMs = TIMEOUT_MS } = {}) =>
      new Promise((resolve, reject) => {
        // bash, unlike sh, replaces itself with a lone command, so that a kill reaches ssh.
        const child = spawn('bash', [
          '--norc',
          '-c',
          `${template.replaceAll(HOST_PLACEHOLDER, host)} bash -s`,
        ])
        const fail = (reason: string, isSilent = false): void => {
          clearTimeout(timer)
          child.kill()
          for (const stream of child.stdio) stream?.destroy()
          const message = `${host}: ${reason}`
          reject(isSilent ? new SilenceError(message) : new BrokerError('INCOMPLETE', message))
        }
        const timer = setTimeout(
          () => fail(`no result within ${timeoutMs / 1_000} s`, !hasStarted),
          timeoutMs,
        )
        let [result, errors, hasStarted] = ['', '', false]
        if (output === undefined)
          child.stdout.setEncoding('utf8').on('data', (text: string) => (result += text))
        else child.stdout.pipe(output).on('error', ({ message }) => fail(message))
        child.stderr.setEncoding('utf8').on('data', (text: string) => {
          errors += text
          hasStarted ||= errors.includes(STARTED)
          errors = errors.replace(STARTED, '').slice(-ERROR_LENGTH_MAX)
        })
        child.on('error', ({ message }) => fail(message))
        child.on('close', (code, signal) => {
          clearTimeout(timer)
          const isSilent = !hasStarted && isSilentHost(template, code, errors)
          if (code === 0) resolve(result)
          else fail(errors.trim() || `the script ended with ${signal ?? `exit code ${code}`}`, isSilent)
        })
        // The exit code reports why the script stopped reading.
        child.stdin.on('error', () => {})
        // bash runs nothing of a truncated group, and leaves the bytes after the group to the script.
        child.stdin.write(`{\n${PRELUDE}\n${script}\n}; exit\n`)
        if (typeof input === 'string') child.stdin.end(input)
        else input.on('error', ({ message }) => fail(message)).pipe(child.stdin)
      }),
  }
}

/** Judges a command of `--ssh` that failed before the script started. */
function isSilentHost(template: string, code: number | null, errors: string): boolean {
  if (code === SSH_FAILED) return SSH_SILENCE.test(errors)
  // Other exit codes of ssh come from the host. Commands such as `docker exec` have no common way to report a stopped host.
  return /(?:^|[\s/])ssh\s/.test(template) ? code === TIMED_OUT : !DENIAL.test(errors)
}

/** Like `Promise.all`, but waits for every host and reports all failures. */
export async function onAll<Result>(
  names: readonly string[],
  action: (host: string) => Promise<Result>,
): Promise<Result[]> {
  const results = await Promise.allSettled(names.map(action))
  const failures = results.flatMap((one) => (one.status === 'rejected' ? messageOf(one.reason) : []))
  if (failures.length > 0) throw new BrokerError('INCOMPLETE', failures.join('\n'))
  return results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
}
