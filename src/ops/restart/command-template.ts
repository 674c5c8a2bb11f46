/** Substitutes the values of a member into an operator's shell command. */
import { BrokerError } from '../../base/errors.ts'
import { splitEndpoint } from '../../config/config.ts'
import { UsageError } from '../exit-codes.ts'
import type { Step } from './rolling-restart.ts'

const NAMES = ['host', 'port', 'id', 'group']
/** `${name}` belongs to the shell. */
const PLACEHOLDER = /(?<!\$)\{([a-z]+)\}/gi
/**
 * The values come from servers. No quoting is right inside and outside of quotes and also survives the second shell of
 * ssh, so a value must need none, and must not look like an option.
 */
const PLAIN_WORD = /^\w[\w.:-]*$|^::[\da-f.:]*$/i

/** Throws `UsageError` for a wrong template. The result throws for a value that a shell would interpret. */
export function commandTemplate(template: string): (member: Omit<Step, 'command'>) => string {
  const used = Array.from(template.matchAll(PLACEHOLDER), ([, name = '']) => name)
  const known = NAMES.map((name) => `{${name}}`).join(', ')
  const unknown = used.find((name) => !NAMES.includes(name))
  if (unknown !== undefined)
    throw new UsageError(`--exec has the unknown placeholder {${unknown}}; use ${known}`)
  if (used.every((name) => name === 'group')) {
    throw new UsageError('--exec must name the member with {host}, {port} or {id}')
  }
  return ({ group, id, endpoint }) => {
    const address = splitEndpoint(endpoint)
    const values: Record<string, string | number | undefined> = { ...address, id, group }
    return template.replace(PLACEHOLDER, (_, name: string) => {
      const value = String(values[name] ?? '')
      if (PLAIN_WORD.test(value)) return value
      const message = `nothing was restarted: the ${name} of member ${id}, ${JSON.stringify(value)}, is not safe in a shell command`
      throw new BrokerError('ILLEGAL_OPERATION', message)
    })
  }
}
