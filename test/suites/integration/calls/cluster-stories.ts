/** The administration of broker groups, in a group that joins no other one. test/suites/integration/cluster/growth.test.ts joins some. */
import { expect } from 'vitest'
import { newTopic, type Story } from './story.ts'

const CLUSTER = 'dledger.v1.Cluster'

const separate: Story = {
  claim: 'a separate group describes itself, and refuses changes to a cluster without joining one',
  covers: 'Inventory Probe Record List Sync ExtendTopics Drain Remove EndHold'
    .split(' ')
    .map((name) => `${CLUSTER}/${name}`),
  act: async (calls, { leader }) => {
    await newTopic(calls, 'inventoried')
    const members = [{ id: leader.id, peer: `127.0.0.1:${leader.peerPort}`, client: leader.endpoint }]
    const groups = [{ name: 'other', clusterId: 'other-1', members }]
    expect((await calls.ask(`${CLUSTER}/Probe`, { groups })).faults).toEqual([])
    await expect(calls.ask(`${CLUSTER}/Record`, { groups })).rejects.toThrow('must include this group')
    for (const name of ['Sync', 'ExtendTopics', 'Drain', 'Remove', 'EndHold']) {
      await expect(calls.ask(`${CLUSTER}/${name}`, { all: true, group: 'other' })).rejects.toThrow(
        'has not joined',
      )
    }
    return async (after) => {
      const { topics } = await after.ask(`${CLUSTER}/Inventory`, { salt: 'sixteen-characters' })
      expect(topics).toContainEqual(expect.objectContaining({ name: 'inventoried' }))
      expect(await after.ask(`${CLUSTER}/List`, {})).toMatchObject({ joined: false, groups: [{ error: '' }] })
      expect((await after.ask(`${CLUSTER}/Probe`, { groups })).faults).toEqual([
        expect.stringContaining('ECONNREFUSED'),
      ])
    }
  },
}

export const CLUSTER_STORIES: readonly Story[] = [separate]
