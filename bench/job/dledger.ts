/** Three members under the load generator. */
import type { Group } from '../../harness/group.ts'
import { type Contender, Driver } from './driver.ts'

const NAME = 'dledger'

/** All clients connect to the leader. The caller closes the group. */
export function grpcContender(group: Group): Contender {
  const driver = Driver.ofNode(NAME, 'grpc-driver')
  let turns = 0
  return {
    name: NAME,
    async run(job) {
      // A turn has its own topic, so that it inherits no backlog and leaves no claims to expire.
      const topic = `job${turns++}`
      const { admin, endpoint } = await group.healthy()
      await admin.createTopic(topic)
      const receiveFrom = Array.from({ length: job.groups }, () => endpoint)
      const round = await driver.run(job, { topic, sendTo: endpoint, receiveFrom }, group.pids)
      await admin.call('DeleteTopic', { name: topic })
      return round
    },
    close: () => driver.close(),
  }
}
