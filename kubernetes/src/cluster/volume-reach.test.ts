import { Node, ReplicaRole, StorageClass, Volume, VolumeAccess } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { reachLabelsOfNode, reachLabelsOfVolume, whyCannotAttach } from './volume-reach.ts'

const replicas = [
  { node: 'replica', role: ReplicaRole.REPLICA_ROLE_DISKFUL, drbdNodeId: 0 },
  { node: 'other', role: ReplicaRole.REPLICA_ROLE_DISKLESS, drbdNodeId: 1 },
]

const volume = Volume.fromPartial({
  meta: { name: 'data' },
  spec: { storageClass: 'remote' },
  status: { replicas },
})

const local = Volume.fromPartial({ meta: { name: 'local' }, status: { replicas } })

const classes = new Map([
  ['remote', StorageClass.fromPartial({ spec: { access: VolumeAccess.VOLUME_ACCESS_REMOTE } })],
])

function nodeOf(name: string, moduleVersion: string, address = '192.0.2.1'): Node {
  const replication = { address, moduleVersion, quorum: !moduleVersion.startsWith('8') }
  return Node.fromPartial({
    meta: { name },
    status: moduleVersion === 'none' ? {} : { replication },
  })
}

/** The answers of the labels and of the extender. */
function canAttach(node: Node, oldPeer = ''): boolean[] {
  const nodes = new Map(oldPeer ? [[oldPeer, nodeOf(oldPeer, '8.4.11')]] : [])
  const labels = reachLabelsOfNode(node, [volume], { classes, nodes })
  return [
    reachLabelsOfVolume(volume).some((label) => labels.includes(label)),
    whyCannotAttach(node, volume, { classes, nodes }) === undefined,
  ]
}

it.each([
  ['replica', '8.4.11', 'replica', true],
  ['replica', '9.2.16', '', true],
  ['replica', 'none', '', false],
  ['other', 'none', '', false],
  ['other', '9.2.16', '', false],
  ['other', '9.2.19', '', true],
  ['other', '9.3.2', '', false],
  ['other', '9.3.3', '', true],
  ['other', '9.3.3', 'replica', false],
  ['other', '9.3.3', 'unrelated', true],
])(
  'DRBD versions decide whether a node can attach a volume (node "%s" with DRBD %s, DRBD 8.4 on node "%s", allowed: %s)',
  (name, version, oldPeer, attaches) => {
    expect(canAttach(nodeOf(name, version), oldPeer)).toEqual([attaches, attaches])
  },
)

it('a node without a replica cannot attach a volume if its replication address is a loopback address', () => {
  expect(canAttach(nodeOf('other', '9.3.3', '127.0.0.1'))).toEqual([false, false])
})

it.each([
  ['replica', [true, true], 1],
  ['other', [true, false], 1],
])(
  'the labels of node "%s" admit a volume with local access only beside its replica',
  (name, admitted, count) => {
    const facts = { classes, nodes: new Map() }
    const labels = reachLabelsOfNode(nodeOf(name, '9.3.3'), [volume, local], facts)
    const admits = (one: Volume) => reachLabelsOfVolume(one).some((label) => labels.includes(label))

    expect([[volume, local].map(admits), labels.length]).toEqual([admitted, count])
  },
)
