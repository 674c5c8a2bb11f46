/** How each official gRPC client connects to a deployment. `test/suites/interop/deployed` runs the clients with these settings. */
import { isIP } from 'node:net'
import { type HostSet, endpointOf, endpointsOf, SECRET_FILES } from './host-set.ts'

/** A heading and one line of code for each language. No line is indented, because none is a shell command. */
export function connectionSnippets(set: HostSet): string {
  const { hosts, groups, clientName, security } = set
  const one = endpointOf(clientName ?? hosts[0] ?? '', groups[0].ports.client)
  const list = clientName === undefined ? endpointsOf(set, groups[0]).join(';') : one
  // Go picks one of several host names for each call, so it stalls whichever member is down.
  const hasAddresses = hosts.every((host) => isIP(host) !== 0)
  const isSecure = security !== 'open'
  const secure = (text: string): string => (isSecure ? text : '')
  return [
    advice(set, hasAddresses),
    'Java:',
    `ClientConfiguration.newBuilder().setEndpoints("${list}").enableSsl(${isSecure})${secure('.setCredentialProvider(new StaticSessionCredentialsProvider(accessKey, secretKey))')}.build();`,
    'Go:',
    `rmq.EnableSsl = ${isSecure}; config := &rmq.Config{Endpoint: "${hasAddresses ? list : one}", Credentials: &credentials.SessionCredentials{${secure('AccessKey: accessKey, AccessSecret: secretKey')}}}`,
    `Python${secure(`, with GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=${SECRET_FILES.ca} in the environment`)}:`,
    `Producer(ClientConfiguration("${one}", Credentials(${secure('access_key, secret_key')})), topics${secure(', tls_enable=True')})`,
    `Node${secure(`, with NODE_EXTRA_CA_CERTS=${SECRET_FILES.ca} in the environment`)}:`,
    `new Producer({ endpoints: '${one}', namespace: ''${secure(', sslEnabled: true, sessionCredentials: { accessKey, accessSecret: secretKey }')} })`,
    `Rust${secure(', which has no TLS and needs the member setting "tls.mode: optional" and a trusted network')}:`,
    `let mut option = ClientOption::default(); option.set_access_url("${one}"); option.set_enable_tls(false);${secure(' option.set_access_key(access_key); option.set_secret_key(secret_key);')}`,
  ].join('\n')
}

function advice({ hosts, clientName, security }: HostSet, hasAddresses: boolean): string {
  if (clientName !== undefined)
    return `Give ${clientName} a DNS address record for each of ${hosts.join(', ')}. gRPC clients then connect as follows.`
  if (hosts.length === 1) return 'gRPC clients connect as follows.'
  const balancer = security === 'open' ? '' : ' The name of a load balancer belongs in --tls-names.'
  return `gRPC clients connect as follows, but ${hasAddresses ? '' : 'Go, '}Python, Node and Rust depend on ${hosts[0]}. To fail over, they need one DNS name for all hosts: --client-name, or clientName in deployment.yaml.${balancer}`
}
