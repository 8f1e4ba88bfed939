import { Node, ReplicaRole, Volume } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { reachLabelsOfNode, reachLabelsOfVolume } from './volume-reach.ts'

const replicas = [
  { node: 'replica', role: ReplicaRole.REPLICA_ROLE_DISKFUL, drbdNodeId: 0 },
  { node: 'other', role: ReplicaRole.REPLICA_ROLE_DISKLESS, drbdNodeId: 1 },
]
const volume = Volume.fromPartial({ meta: { name: 'data' }, status: { replicas } })

it.each([
  ['replica', '8.4.11', true, true],
  ['replica', '9.2.16', false, true],
  ['other', '9.2.16', false, false],
  ['other', '9.2.19', false, true],
  ['other', '9.3.2', false, false],
  ['other', '9.3.3', false, true],
  ['other', '9.3.3', true, false],
])(
  'node %s with DRBD %s, 8.4 among its peers: %s, attaches: %s',
  (name, moduleVersion, hasOldPeers, attaches) => {
    const node = Node.fromPartial({ meta: { name }, status: { replication: { moduleVersion } } })
    const labels = reachLabelsOfNode(node, [volume], hasOldPeers)
    expect(reachLabelsOfVolume(volume).some((label) => labels.includes(label))).toBe(attaches)
  },
)
