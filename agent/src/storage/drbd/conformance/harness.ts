/**
 * The harness of the ReplicationDriver conformance suite: two real or simulated nodes with disks,
 * and a network that can be partitioned.
 */
import type { ReplicationDriver, ResourceConfig, ResourceState } from '../driver.ts'

/** The nodes of one test, initially without resources. */
export interface ReplicationHarness {
  readonly hosts: readonly [ReplicationNode, ReplicationNode]
  /** Blocks or restores all traffic between the two nodes. */
  setNetwork(connected: boolean): Promise<void>
  /** Loses all traffic before the nodes notice. `setNetwork(false)` must follow. */
  dropPackets(): void
  /**
   * Waits briefly: in real time for real nodes, in virtual time for simulated ones. The suite waits
   * by calling this repeatedly.
   */
  pause(): Promise<void>
  /** The drivers' clock, in epoch milliseconds. */
  now(): number
  /** How many times `pause` is called before a wait counts as failed. */
  readonly maxPolls: number
  close(): Promise<void>
}

export interface ReplicationNode {
  readonly name: string
  /** Address for replication. */
  readonly address: string
  /** The current driver, which `restartAgent` replaces. */
  readonly driver: ReplicationDriver
  /** A new backing device of exactly `sizeBytes`, which reads as zeros. Returns its path. */
  createDisk(sizeBytes: number): Promise<string>
  growDisk(path: string, sizeBytes: number): Promise<void>
  /** Replaces the driver with a new one that has only the node's on-disk state. */
  restartAgent(): Promise<void>
  /** Writes through the replicated device, and resolves when the write has ended. */
  write(resource: ResourceState, offsetBytes: number, text: string): Promise<void>
  /** As `write`, for a write that may hang: the caller lets time pass. */
  beginWrite(resource: ResourceState, offsetBytes: number, text: string): Promise<void>
  /** Reads through the replicated device; what was never written reads as `\0`. */
  read(resource: ResourceState, offsetBytes: number, lengthBytes: number): Promise<string>
  /** Reads a backing device, below DRBD. */
  readDisk(path: string, offsetBytes: number, lengthBytes: number): Promise<string>
  /** Keeps the device open, as a mount does, until the returned function is called. */
  hold(resource: ResourceState): Promise<() => Promise<void>>
}

export const MIB = 1024 * 1024
export const TEXT = 'the beam that ties the frame to the keel'

/** The two replicas under test, created for each test. */
export interface ReplicaPair {
  readonly h: ReplicationHarness
  /** The latest desired configurations of the two nodes. */
  readonly wanted: [ResourceConfig, ResourceConfig]
}

/** Changes the desired configuration on one node. */
export function setDesiredConfig(
  pair: ReplicaPair,
  node: 0 | 1,
  change: Partial<ResourceConfig>,
  replication: Partial<ResourceConfig['replication']> = {},
): void {
  const before = pair.wanted[node]
  pair.wanted[node] = {
    ...before,
    ...change,
    replication: { ...before.replication, ...replication },
  }
}

/** The state of the pair's resource on one node; fails if there is none. */
export function stateOf(pair: ReplicaPair, node: 0 | 1): ResourceState {
  const state = findState(pair, node)
  if (state === undefined) throw new Error(`${pair.h.hosts[node].name} has no resource`)
  return state
}

/** The state of the pair's resource on one node, or undefined. */
export function findState(pair: ReplicaPair, node: 0 | 1): ResourceState | undefined {
  return pair.h.hosts[node].driver.list()?.get(pair.wanted[node].uid)
}

/** Waits until `isTrue`; each node reconciles its resource between checks. */
export async function reconcileUntil(
  pair: ReplicaPair,
  description: string,
  isTrue: () => boolean,
) {
  let lastError: unknown
  for (let turn = 0; turn < pair.h.maxPolls; turn++) {
    for (const [index, node] of pair.h.hosts.entries()) {
      const config = pair.wanted[index as 0 | 1]
      const awaitsKernelState = node.driver.list() === undefined
      if (awaitsKernelState || node.driver.pendingChange(config) === undefined) continue

      await node.driver.ensureResource(config).catch((error) => {
        lastError = error
      })
    }

    if (isTrue()) return

    await pair.h.pause()
  }

  throw new Error(
    `waited in vain: ${description} (${lastError ?? 'nothing failed'})\n${describePair(pair)}`,
    { cause: lastError },
  )
}

/** Lets each node reconcile its resource once, without waiting for any result. */
export function reconcileOnce(pair: ReplicaPair): Promise<void> {
  return reconcileUntil(pair, 'a look', () => true)
}

/** Reconciles repeatedly while time passes, so that a test can check that nothing changes. */
export async function reconcileForRounds(pair: ReplicaPair, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await reconcileOnce(pair)
    await pair.h.pause()
  }
}

/** Both nodes are reconciled and connected, and their data is in sync and usable. */
export function isHealthy(pair: ReplicaPair): boolean {
  return ([0, 1] as const).every((node) => {
    const state = findState(pair, node)
    const peer = state?.peers[0]
    return (
      pair.h.hosts[node].driver.pendingChange(pair.wanted[node]) === undefined &&
      state?.disk === 'UpToDate' &&
      peer?.connection === 'Connected' &&
      peer.disk === 'UpToDate' &&
      peer.replication === 'Established'
    )
  })
}

function describePair(pair: ReplicaPair): string {
  const lines = ([0, 1] as const).map((node) => {
    const { name, driver } = pair.h.hosts[node]
    const pendingChange = driver.list() && driver.pendingChange(pair.wanted[node])
    return `${name}: lacks ${pendingChange}; ${JSON.stringify(findState(pair, node))}`
  })

  return lines.join('\n')
}
