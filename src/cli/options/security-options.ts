/** The flags for credentials and TLS. A secret is never a flag, because other users can read a command line. */
import { Option } from 'commander'

/** New instances of the options of `SecurityFlags`. */
export function securityOptions(): Option[] {
  return [
    new Option('--context <NAME>', 'named cluster to use (default: DLEDGER_CONTEXT, or the current context)'),
    new Option(
      '--profile <FILE>',
      'file with credentials, endpoints and TLS settings, or the directory of init (default: DLEDGER_PROFILE)',
    ),
    new Option('--tls', 'connect with TLS'),
    new Option('--ca <FILE>', 'CA certificate to trust; implies --tls (default: DLEDGER_CA)'),
    new Option('--cert <FILE>', 'client certificate; implies --tls'),
    new Option('--key-file <FILE>', 'private key of the client certificate'),
  ]
}
