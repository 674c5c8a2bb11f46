/** The command template of `--ssh`, and the host names that may be put into it. */
import { splitEndpoint } from '../../config/config.ts'
import { UsageError } from '../exit-codes.ts'

export const HOST_PLACEHOLDER = '{host}'
/** It never prompts, and gives up on a silent host. */
export const SSH_DEFAULT = `ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=5 ${HOST_PLACEHOLDER} sudo -n`

/** The group supplies the host names, and they become part of shell commands. */
const SAFE_HOST = /^[\w:][\w.:-]*$/

/** Throws `UsageError` for a malformed value of `--ssh`. */
export function checkSshTemplate(ssh: string): void {
  if (!ssh.includes(HOST_PLACEHOLDER) || ssh.includes('\n')) {
    throw new UsageError(
      `--ssh or DLEDGER_SSH must be one line with ${HOST_PLACEHOLDER}, such as "ssh root@${HOST_PLACEHOLDER}"`,
    )
  }
}

/** Throws `UsageError` for an address that a shell could misread. */
export function hostOf(endpoint: string): string {
  const host = splitEndpoint(endpoint)?.host ?? ''
  if (SAFE_HOST.test(host)) return host
  throw new UsageError(`the address ${JSON.stringify(endpoint)} has no plain host name or IP address`)
}
