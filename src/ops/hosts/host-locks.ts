/** Keeps two commands from changing the same hosts. A lock ends with its connection, so none is ever left behind. */
import { PassThrough } from 'node:stream'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { type Hosts, onAll } from './hosts.ts'

const HEARTBEAT_MS = 10_000
const SILENCE_SECONDS_MAX = 120
const HOLD_MS_MAX = 7 * 86_400_000
/** Held by each script. A script can outlive an interrupted command, and the next command waits for it. */
const SCRIPT_LOCK = '/run/dledger-deploy-script.lock'
const HOLD = `umask 077; exec 9>/run/dledger-deploy.lock
type -P flock >/dev/null || fail 'the program flock is missing: install util-linux'
flock -w 3 9 || fail 'another deploy or restore is running'
flock -w 300 ${SCRIPT_LOCK} true || fail 'a step of an interrupted deploy or restore is still running'
echo locked
while read -r -t ${SILENCE_SECONDS_MAX}; do :; done`

/** Locks `names` until the disposal. The result refuses to run a script once any lock is lost. */
export async function lockHosts(
  { hosts, clock }: { readonly hosts: Hosts; readonly clock: Pick<Clock, 'timer'> },
  names: readonly string[],
): Promise<Hosts & Disposable> {
  const inputs: PassThrough[] = []
  const heartbeat = (): void => {
    for (const input of inputs) input.write('\n')
    cancelHeartbeat = clock.timer(HEARTBEAT_MS, heartbeat)
  }
  let cancelHeartbeat = clock.timer(HEARTBEAT_MS, heartbeat)
  const release = (): void => {
    cancelHeartbeat()
    for (const input of inputs) input.end()
  }
  let loss: string | undefined
  const lock = (host: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const [input, output] = [new PassThrough(), new PassThrough()]
      inputs.push(input)
      let text = ''
      output.on('data', (chunk: Buffer) => {
        text += chunk.toString()
        if (/^locked$/m.test(text)) resolve()
      })
      const end = (reason: unknown): void => {
        loss = messageOf(reason)
        reject(new Error(loss))
      }
      hosts
        .run(host, HOLD, { input, output, timeoutMs: HOLD_MS_MAX })
        .then(() => end(`${host}: the connection ended`), end)
    })
  await onAll(names, lock).catch((cause: unknown) => {
    release()
    const message = `nothing was changed, because not every host can be locked. Repeat this command when the other one has ended; the lock of a lost connection expires in ${SILENCE_SECONDS_MAX} s.\n${messageOf(cause)}`
    throw new BrokerError('ILLEGAL_OPERATION', message, { cause })
  })
  return {
    async run(host, script, options) {
      if (loss !== undefined) throw new BrokerError('INCOMPLETE', `a lock was lost: ${loss}`)
      return hosts.run(host, `exec 9>${SCRIPT_LOCK}; flock -s 9\n${script}`, options)
    },
    [Symbol.dispose]: release,
  }
}
