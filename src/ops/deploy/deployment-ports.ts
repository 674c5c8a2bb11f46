/** All that `deploy`, `restore`, `site failover` and `site return` reach outside the operator's directory. */
import type { Clock } from '../../base/ports.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import type { Deployment } from '../deployment/deployment.ts'
import type { Hosts } from '../hosts/hosts.ts'
import type { Operator } from '../operator.ts'
import type { DeployedCluster } from './deployed-cluster.ts'
import type { Release } from './release.ts'

export interface DeploymentPorts {
  readonly operator: Operator
  readonly hosts: Hosts
  /** Runs scripts on the operator's machine, which may hold the backups. */
  readonly localShell: Hosts
  readonly clock: Pick<Clock, 'mono' | 'wall' | 'timer'>
  /** Reads the program to install. */
  readRelease(): Release
  /** Opens the calls to the running members. An open deployment has no `security`. */
  openCluster(deployment: Deployment, security: ClientSecurity | undefined): DeployedCluster & Disposable
}
