/** Builds hypothetical nodes, from a named hardware profile or as copies of an existing node. */
import { KeelsonError } from '@keelson/shared/errors'
import type { HardwareSection, Node, StoragePool } from '@keelson/shared/model'
import { poolId, type StateView } from '../../state/index.ts'
import type { Overlay } from './overlay.ts'

/** The hardware of a server model. */
export interface Profile {
  /** A human-readable description of the CPU and disks. */
  readonly description: string
  readonly logicalCpus: number
  readonly memoryGib: number
  readonly disks: number
  /** The size of each disk, in decimal gigabytes. */
  readonly diskGigabytes: number
}

/** The built-in hardware profiles. Their disks form a single pool, "nvme", without redundancy. */
export const PROFILES: Readonly<Record<string, Profile>> = {
  ax42: {
    description: 'AMD Ryzen 7 PRO 8700GE, 8 cores, 64 GiB, 2 × 512 GB NVMe',
    logicalCpus: 16,
    memoryGib: 64,
    disks: 2,
    diskGigabytes: 512,
  },
  ax102: {
    description: 'AMD Ryzen 9 7950X3D, 16 cores, 128 GiB, 2 × 1.92 TB NVMe',
    logicalCpus: 32,
    memoryGib: 128,
    disks: 2,
    diskGigabytes: 1920,
  },
  ax162: {
    description: 'AMD EPYC 9454P, 48 cores, 256 GiB, 2 × 1.92 TB NVMe',
    logicalCpus: 96,
    memoryGib: 256,
    disks: 2,
    diskGigabytes: 1920,
  },
  ex130: {
    description: 'Intel Xeon Gold 5412U, 24 cores, 256 GiB, 2 × 1.92 TB NVMe',
    logicalCpus: 48,
    memoryGib: 256,
    disks: 2,
    diskGigabytes: 1920,
  },
}

/** The profile name "like:<node>" copies an existing node. */
export const LIKE_NODE_PREFIX = 'like:'

/** The nodes to add in a simulation. */
export interface NewNodes {
  readonly names: readonly string[]
  /** A name from `PROFILES`, or "like:" and a node name. */
  readonly profile: string
  readonly labels: Readonly<Record<string, string>>
}

/**
 * The records of new nodes, ready and empty. Raises INVALID_ARGUMENT for an unknown profile and
 * NOT_FOUND for an unknown node.
 */
export function newNodes(state: StateView, { labels, names, profile }: NewNodes): Overlay {
  const template = profile.startsWith(LIKE_NODE_PREFIX)
    ? templateFromNode(state, profile.slice(LIKE_NODE_PREFIX.length))
    : templateFromProfile(profile)

  const nodes = new Map<string, Node>()
  const pools = new Map<string, StoragePool>()
  const inventory = new Map<string, HardwareSection>()
  for (const name of names) {
    const { meta } = template.node
    const nodeMeta = { ...meta, name, uid: name, labels: { ...meta.labels, ...labels } }
    nodes.set(name, { ...template.node, meta: nodeMeta })

    for (const pool of template.pools) {
      pools.set(poolId(name, pool.meta.name), { ...pool, spec: { ...pool.spec, node: name } })
    }

    for (const section of template.sections) inventory.set(`${name}/${section.name}`, section)
  }

  return { nodes, pools, inventory }
}

interface NodeTemplate {
  readonly node: Node
  readonly pools: readonly StoragePool[]
  readonly sections: readonly HardwareSection[]
}

/**
 * A template for hypothetical nodes that copies an existing node, but online, schedulable and with
 * empty pools. Raises NOT_FOUND if the node does not exist.
 */
function templateFromNode(state: StateView, name: string): NodeTemplate {
  const node = state.nodes.get(name)
  if (!node) throw new KeelsonError('NOT_FOUND', `node "${name}" not found`)

  const pools = [...state.nodeIndex.poolsOn(name)].map((id) => state.pools.get(id)!)
  const sections = state.inventory.idsWithPrefix(`${name}/`).map((id) => state.inventory.get(id)!)
  return {
    node: {
      ...node,
      spec: { ...node.spec, schedulable: true },
      status: { ...node.status, phase: 'Online' },
    },
    pools: pools.map((pool) => ({
      ...pool,
      status: { ...pool.status, phase: 'Ready', freeBytes: pool.status.totalBytes },
    })),
    sections,
  }
}

/**
 * A template for hypothetical nodes with a built-in hardware profile, whose disks form one empty
 * pool. Raises INVALID_ARGUMENT for an unknown profile.
 */
function templateFromProfile(name: string): NodeTemplate {
  const profile = Object.hasOwn(PROFILES, name) ? PROFILES[name] : undefined
  if (!profile) {
    throw new KeelsonError('INVALID_ARGUMENT', `there is no hardware profile "${name}"`, {
      details: Object.entries(PROFILES).map(
        ([profileName, { description }]) => `${profileName}: ${description}`,
      ),
    })
  }

  const { diskGigabytes, disks, logicalCpus, memoryGib } = profile
  const storageBytes = disks * diskGigabytes * 1e9
  const capacity = { cpuMillis: logicalCpus * 1000, memoryBytes: memoryGib * 2 ** 30, storageBytes }
  return {
    node: {
      meta: emptyMeta(name, { 'kubernetes.io/arch': 'amd64' }),
      spec: { schedulable: true, profile: name },
      status: {
        phase: 'Online',
        conditions: [],
        capacity,
        agentVersion: '',
        address: '',
        os: '',
        desiredGeneration: 0,
        appliedGeneration: 0,
        simulated: false,
        bootId: '',
        capabilities: ['file', 'drbd', 'kvm'],
      },
    },
    pools: [
      {
        meta: emptyMeta('nvme', {}),
        spec: { node: '', kind: 'LVM_THIN', path: '', overcommitPercent: 100 },
        status: {
          phase: 'Ready',
          conditions: [],
          totalBytes: storageBytes,
          freeBytes: storageBytes,
          promisedBytes: 0,
          replicaCount: 0,
          reflink: false,
          foreignFiles: [],
        },
      },
    ],
    sections: [],
  }
}

function emptyMeta(name: string, labels: Readonly<Record<string, string>>): Node['meta'] {
  return { name, uid: name, labels, generation: 1, resourceVersion: 0, createdAt: 0 }
}
