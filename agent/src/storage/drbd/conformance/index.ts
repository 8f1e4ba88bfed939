/**
 * What every ReplicationDriver does with a pair of hosts. Real kernels and the simulated ones run
 * the same suite, so whatever is tested over the simulation holds on a host. For tests only.
 */
import { afterEach, beforeEach, describe } from 'vitest'
import type { ReplicationDriver, ResourceConfig } from '../driver.ts'
import { describeFailures } from './failures.ts'
import { MIB, type Pair, type ReplicationHarness } from './harness.ts'
import { describeLife } from './lifecycle.ts'
import { describeOrders } from './operations.ts'

export type { ReplicationHarness, ReplicationHost } from './harness.ts'

/** Runs the suite; `setup` makes the hosts of one test. */
export function replicationDriverConformance(
  name: string,
  setup: () => Promise<ReplicationHarness>,
): void {
  describe(`${name} as a replication driver`, () => {
    let pair: Pair
    beforeEach(async () => {
      const h = await setup()
      pair = { h, wanted: await newVolume(h) }
    })
    afterEach(() => pair.h.close())
    const current = () => pair

    describeLife(current)
    describeOrders(current)
    describeFailures(current)
  })
}

/** A new volume of 32 MiB on both hosts, which begin as equal; nobody uses it yet. */
export async function newVolume(h: ReplicationHarness): Promise<Pair['wanted']> {
  const sizeBytes = 32 * MIB
  const configs = h.hosts.map(async (host, index): Promise<ResourceConfig> => {
    const peer = h.hosts[1 - index] as (typeof h.hosts)[0]
    const numbers = (number: number) => ({
      nodeId: number,
      minor: 1000 + number,
      port: 7100 + number,
    })
    return {
      uid: 'volume-a',
      name: 'data',
      node: host.name,
      ...numbers(index),
      sizeBytes,
      disk: await host.createDisk(backingBytes(host.driver, sizeBytes)),
      replication: {
        address: host.address,
        peers: [{ node: peer.name, address: peer.address, role: 'Diskful', ...numbers(1 - index) }],
        secret: 'a-secret-of-this-volume',
        protocol: 'C',
        quorum: false,
        onNoQuorum: 'SuspendIO',
        // A host that is cut off is noticed in seconds.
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
  return (await Promise.all(configs)) as Pair['wanted']
}

/** Pools round in their own way; the suite's disks are a little larger than they must be. */
function backingBytes(driver: ReplicationDriver, sizeBytes: number): number {
  return Math.ceil(driver.backingBytes(sizeBytes) / MIB) * MIB
}
