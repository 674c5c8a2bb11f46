/** Lists of member addresses, and the file in which the development cluster records its own. */
import { parseList } from '../../base/text/human-input.ts'
import { splitEndpoint } from '../../config/config.ts'
import { UsageError } from '../exit-codes.ts'

/** The file in the development cluster's data folder that holds its addresses. */
export const DEV_FILE = 'dev.json'
/** The data folder of the development cluster, in the folder where it is started. */
export const DEV_FOLDER = '.dledger'

/** Reads a list such as `a:8081,b:8081`; `;` separates too, and `:8081` is this machine. Throws `BrokerError` BAD_REQUEST. */
export function parseAddresses(text: string): string[] {
  const addresses = parseList(text).map((one) => (/^:\d+$/.test(one) ? `127.0.0.1${one}` : one))
  for (const address of addresses) {
    if (splitEndpoint(address) === undefined) {
      throw new UsageError(`"${address}" is not a valid address: give HOST:PORT, for example 127.0.0.1:8081`)
    }
  }
  if (addresses.length === 0) throw new UsageError('no address was given: give HOST:PORT')
  return addresses
}
