/**
 * The two-node conformance suite of ReplicationDriver. Real and simulated DRBD both run it, so
 * tests on the simulation hold for real nodes.
 */
import { afterEach, beforeEach, describe } from 'vitest'
import type { ReplicationDriver, ResourceConfig } from '../driver.ts'
import { describeCopies } from './copies.ts'
import { describeFailures } from './failures.ts'
import { MIB, type ReplicaPair, type ReplicationHarness } from './harness.ts'
import { describeLifecycle } from './lifecycle.ts'
import { describeReplicaOperations } from './operations.ts'

export type { ReplicationHarness, ReplicationNode } from './harness.ts'

/** Runs the suite; `setup` creates the nodes for each test. */
export function replicationDriverConformance(
  name: string,
  setup: () => Promise<ReplicationHarness>,
): void {
  describe(`${name} as a replication driver`, () => {
    let pair: ReplicaPair
    beforeEach(async () => {
      const h = await setup()
      pair = { h, wanted: await newVolume(h) }
    })
    afterEach(() => pair.h.close())

    const current = () => pair

    describeLifecycle(current)
    describeReplicaOperations(current)
    describeFailures(current)
    describeCopies(current)
  })
}

/** A new, unused 32 MiB volume whose two replicas start in sync. */
export async function newVolume(h: ReplicationHarness): Promise<ReplicaPair['wanted']> {
  const sizeBytes = 32 * MIB
  const configs = h.hosts.map(async (node, index): Promise<ResourceConfig> => {
    const peer = h.hosts[1 - index] as (typeof h.hosts)[0]
    const numbers = (number: number) => ({
      nodeId: number,
      minor: 1000 + number,
      port: 7100 + number,
    })

    return {
      uid: 'volume-a',
      name: 'data',
      node: node.name,
      ...numbers(index),
      sizeBytes,
      disk: await node.createDisk(backingBytes(node.driver, sizeBytes)),
      replication: {
        address: node.address,
        peers: [{ node: peer.name, address: peer.address, role: 'Diskful', ...numbers(1 - index) }],
        secret: 'a-secret-of-this-volume',
        protocol: 'C',
        quorum: false,
        onNoQuorum: 'SuspendIO',
        // Detects a partitioned node within seconds.
        options: { 'net.timeout': '20', 'net.ping-int': '3', 'net.connect-int': '3' },
        ...(index === 0 ? { firstSync: 'Skip' as const } : {}),
        primary: false,
        syncPaused: false,
        parked: false,
        verifyToken: '',
        discardChanges: false,
        useOldData: false,
      },
    }
  })

  return (await Promise.all(configs)) as ReplicaPair['wanted']
}

/** Pools round in their own way; the suite's disks are a little larger than they must be. */
function backingBytes(driver: ReplicationDriver, sizeBytes: number): number {
  return Math.ceil(driver.backingBytes(sizeBytes) / MIB) * MIB
}
