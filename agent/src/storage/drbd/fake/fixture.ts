/** Simulated nodes with disks, for replication tests. */
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock, type FakeClock } from '@keelson/shared/testing'
import {
  createFakeDisk,
  createFakeStorage,
  type FakeContent,
  type PoolConfig,
  writeFakeVolume,
} from '../../pools/index.ts'
import type { ReplicationNode } from '../conformance/harness.ts'
import type { ReplicationDriver, ResourceConfig, ResourceState } from '../driver.ts'
import {
  createFakeReplicationNetwork,
  type FakeReplicationNetwork,
  type FakeReplicationNetworkOptions,
  type FakeReplicationNode,
} from './index.ts'
import { readMetadata } from './metadata.ts'

const POOL: PoolConfig = { uid: 'p', name: 'p', kind: 'FILE_THIN', path: '/p', clusterId: 'c' }
const NUL = '\0'

/** A simulated test node. */
export interface TestNode extends ReplicationNode {
  readonly kernel: FakeReplicationNode
  /** The contents of a backing device, regardless of access restrictions. */
  contentOf(path: string): FakeContent
  /** Silently corrupts one block of a backing device. */
  damage(path: string, offsetBytes: number): void
  /** Marks a backing device as Inconsistent, as the start of a resync does. */
  invalidate(path: string): void
}

/** A test's nodes and their clock. */
export interface TestNetwork {
  readonly clock: FakeClock
  readonly network: FakeReplicationNetwork
  readonly hosts: readonly TestNode[]
}

/** Creates `count` nodes named n1, n2, …, with empty disks. */
export async function createTestNetwork(
  count: number,
  options: Partial<FakeReplicationNetworkOptions> = {},
): Promise<TestNetwork> {
  const clock = createFakeClock()
  const network = createFakeReplicationNetwork({ clock, rng: seededRng(1), ...options })
  const names = Array.from({ length: count }, (_, index) => `n${index + 1}`)
  const hosts = await Promise.all(names.map((name) => createTestNode(clock, network, name)))
  return { clock, network, hosts }
}

async function createTestNode(
  clock: FakeClock,
  network: FakeReplicationNetwork,
  name: string,
): Promise<TestNode> {
  const disk = createFakeDisk({ totalBytes: 2 ** 40 })
  const storage = createFakeStorage({ disk, clock })
  await storage.preparePool(POOL)

  const kernel = network.host(name, disk)
  let driver: ReplicationDriver = kernel.createDriver()
  const grow = (uid: string, sizeBytes: number) =>
    storage.ensureVolume(POOL, { uid, name: uid, sizeBytes, backing: true })

  const volumes = () => disk.pools.get(POOL.path)!.volumes
  const uidOf = (path: string) => path.replace('/dev/fake-', '')
  return {
    name,
    address: `192.0.2.${name.slice(1)}`,
    kernel,
    get driver() {
      return driver
    },
    createDisk: async (sizeBytes) =>
      (await grow(`d${volumes().size + 1}`, sizeBytes)).kernelDevice ?? '',
    async growDisk(path, sizeBytes) {
      await grow(uidOf(path), sizeBytes)
    },
    async restartAgent() {
      await driver.stop()
      driver = kernel.createDriver()
    },
    beginWrite: ({ uid }, offsetBytes, text) => kernel.write(uid, offsetBytes, text),
    async write({ uid }: ResourceState, offsetBytes, text) {
      const done = kernel.write(uid, offsetBytes, text)
      await Promise.all([done, clock.advance(20)])
    },
    read: async ({ uid }, offsetBytes, lengthBytes) =>
      (kernel.read(uid, offsetBytes) ?? '').slice(0, lengthBytes).padEnd(lengthBytes, NUL),
    readDisk: async (path, offsetBytes, lengthBytes) =>
      (volumes().get(uidOf(path))!.content.get(offsetBytes) ?? '')
        .slice(0, lengthBytes)
        .padEnd(lengthBytes, NUL),
    async hold({ uid }) {
      kernel.setOpen(uid, true)
      return async () => kernel.setOpen(uid, false)
    },
    contentOf: (path) => volumes().get(uidOf(path))!.content,
    invalidate(path) {
      readMetadata(volumes().get(uidOf(path))!)!.state = 'Inconsistent'
    },
    damage: (path, offsetBytes) =>
      writeFakeVolume(volumes().get(uidOf(path))!, offsetBytes, 'damaged'),
  }
}

/** Overrides for a test volume. */
export interface TestVolume {
  /** Number of diskless nodes, which follow the diskful ones. */
  readonly tiebreakers?: number
  readonly sizeBytes?: number
  readonly replication?: Partial<ResourceConfig['replication']>
}

/** Configurations of a new volume on all nodes of a network; the first starts the initial sync. */
export function configureVolume(
  nodes: readonly ReplicationNode[],
  { tiebreakers = 0, sizeBytes = 2 ** 30, replication }: TestVolume = {},
): Promise<ResourceConfig[]> {
  const members = nodes.map(({ name, address }, index) => ({
    node: name,
    address,
    nodeId: index,
    minor: 1000,
    port: 7000,
    role: index < nodes.length - tiebreakers ? ('Diskful' as const) : ('TieBreaker' as const),
  }))

  return Promise.all(
    members.map(async ({ role, address, ...identity }, index): Promise<ResourceConfig> => {
      const testNode = nodes[index]!
      const backingBytes = testNode.driver.backingBytes(sizeBytes)
      return {
        uid: 'v',
        name: 'data',
        ...identity,
        sizeBytes,
        disk: role === 'Diskful' ? await testNode.createDisk(backingBytes) : undefined,
        replication: {
          address,
          secret: 's',
          protocol: 'C',
          quorum: true,
          onNoQuorum: 'SuspendIO',
          options: {},
          primary: false,
          syncPaused: false,
          parked: false,
          verifyToken: '',
          discardChanges: false,
          useOldData: false,
          peers: members.filter(({ node }) => node !== testNode.name),
          ...(index === 0 ? { firstSync: 'Skip' } : {}),
          ...replication,
        },
      }
    }),
  )
}
