/** DRBD resource configurations for tests. */
import type { DesiredPeer } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'

/** The nth peer; the second is a diskless tiebreaker. */
export function peerFixture(index: number): DesiredPeer {
  return {
    node: `n${index + 1}`,
    nodeId: index,
    address: `10.0.0.${index + 1}`,
    port: 7000 + index,
    minor: 1000 + index,
    role: index === 2 ? 'TieBreaker' : 'Diskful',
  }
}

/** A 32 MiB volume on node n1, with the given number of peers. */
export function configFixture(
  peers = 1,
  change: Partial<ResourceConfig> = {},
  replication: Partial<ResourceConfig['replication']> = {},
): ResourceConfig {
  return {
    uid: 'volume-a',
    name: 'data',
    node: 'n1',
    nodeId: 0,
    minor: 1000,
    port: 7000,
    sizeBytes: 32 * 1024 * 1024,
    disk: '/dev/vg/data',
    ...change,
    replication: {
      address: '10.0.0.1',
      peers: Array.from({ length: peers }, (_, index) => peerFixture(index + 1)),
      secret: 'a-secret',
      protocol: 'C',
      quorum: false,
      onNoQuorum: 'SuspendIO',
      options: {},
      primary: false,
      syncPaused: false,
      parked: false,
      verifyToken: '',
      discardChanges: false,
      useOldData: false,
      ...replication,
    },
  }
}
