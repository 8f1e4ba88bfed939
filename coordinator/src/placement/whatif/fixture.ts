/**
 * Test fixture: builds small clusters for what-if simulations, from capacities and named rules or
 * as a cluster state.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type Flavor,
  type Guarantee,
  NO_RULES,
  type Node,
  type NodePhase,
  type PlacementReport,
  RACK_LABEL,
  type StoragePool,
  type VirtualMachine,
  type VirtualMachineDemand,
  type Volume,
} from '@keelson/shared/model'
import { type ClusterState, createClusterState, type Write } from '../../state/index.ts'
import { createFleet, type Fleet, MEMORY } from '../fleet/index.ts'
import { createTestRules, type VmRules, type VolumeRules } from '../guarantee/fixture.ts'
import type { ClusterModel, CompiledFlavor } from './cluster-model.ts'

/** The settings of a model besides its fleet. */
export interface ClusterModelOptions {
  readonly vms?: Readonly<Record<string, Partial<VmRules>>>
  readonly volumes?: Readonly<Record<string, Partial<VolumeRules>>>
  readonly guarantees?: readonly Guarantee[]
  /** Names of offline nodes. */
  readonly gone?: readonly string[]
}

/** An enforced guarantee to survive the loss of one failure domain with the given label. */
export function lossOfOne(failureDomain: string): Guarantee {
  return { failureDomain, losses: 1, mode: 'Enforce' }
}

/** A model of the fleet. Nodes that a simulation adds are copies of the first node. */
export function createTestClusterModel(
  fleet: Fleet,
  options: ClusterModelOptions = {},
): ClusterModel {
  const offline = Uint8Array.from(fleet.nodes, ({ name }) => Number(options.gone?.includes(name)))
  return {
    fleet,
    rules: { ...createTestRules(options), offline },
    guarantees: options.guarantees ?? [],
    compile: (flavor, name) => compileTestFlavor(fleet, flavor, name),
    change(change) {
      switch (change.type) {
        case 'ReturnNode':
          return createTestClusterModel(fleet, {
            ...options,
            gone: options.gone?.filter((name) => name !== change.node) ?? [],
          })
        case 'SetPolicy':
          return createTestClusterModel(fleet, { ...options, guarantees: change.policy.guarantees })
        case 'AddNodes':
          return createTestClusterModel(withNodes(fleet, change.names, change.labels), options)
      }
    },
  }
}

function withNodes(
  fleet: Fleet,
  names: readonly string[],
  labels: Readonly<Record<string, string>>,
) {
  const [first] = fleet.nodes
  const [pool] = fleet.pools
  const { length } = fleet.nodes

  // New nodes come first, so that every existing row is renumbered.
  const nodes = [...names.map((name) => ({ ...first!, name, labels })), ...fleet.nodes]
  const pools = [
    ...names.map((_, node) => ({ ...pool!, node })),
    ...fleet.pools.map((existing) => ({
      ...existing,
      node: existing.node + nodes.length - length,
    })),
  ]

  const bigger = createFleet({ nodes, pools, failoverColumns: ['memory'], lossLabel: 'rack' })
  const shift = names.length
  for (const vm of fleet.vms.values()) {
    bigger.putVm({
      ...vm,
      node: vm.node + shift,
      failoverNode: vm.failoverNode < 0 ? -1 : vm.failoverNode + shift,
    })
  }

  for (const volume of fleet.volumes.values()) {
    bigger.putVolume({ ...volume, pools: volume.pools.map((row) => row + shift) })
  }

  return bigger
}

/** A VM flavor with one vCPU and the given memory. */
export function createTestFlavor(name: string, memoryGib: number): Flavor {
  const demand: VirtualMachineDemand = {
    compute: {
      vcpus: 1,
      cpuPolicy: 'Shared',
      isolateEmulatorThread: false,
      hugepageSizeBytes: 0,
      memoryBytes: memoryGib * 2 ** 30,
      numaPolicy: 'Any',
      devices: [],
      cpuModel: '',
      cpuFeatures: [],
      architecture: 'amd64',
      tpm: false,
      headless: false,
    },
    rules: NO_RULES,
    networks: [],
    volumes: [],
    newVolumes: [],
    tenant: '',
    volumeLocality: 'Preferred',
  }

  return { name, demand: { type: 'VirtualMachine', virtualMachine: demand } }
}

function compileTestFlavor(fleet: Fleet, { demand }: Flavor, name: string): CompiledFlavor {
  if (demand.type === 'Volume') throw new KeelsonError('UNIMPLEMENTED', 'machines only')

  const { memoryBytes } = demand.virtualMachine.compute
  return {
    type: 'Machine',
    possible: true,
    request: {
      name,
      amounts: [{ column: MEMORY, amount: memoryBytes }],
      nodes: undefined,
      volumes: [],
      attached: [],
      locality: 'Ignored',
      failoverMode: 'Any',
      numa: undefined,
      preference: undefined,
      seed: 0,
    },
    report: (_, choice): PlacementReport => ({
      subject: `vm/${name}`,
      placeable: choice !== null,
      replicasRequested: 0,
      summary: choice ? `on ${fleet.nodes[choice.node]!.name}` : 'no room',
      nodes: [],
      funnel: [],
      closestMiss: '',
      suggestedFix: '',
      resourceVersion: 0,
    }),
  }
}

/** A node for `createTestState`. The phase defaults to Online. */
export type NodeLine = readonly [name: string, rack: string, memoryGib: number, phase?: NodePhase]

/** The workloads in `createTestState`. */
export interface TestWorkloads {
  /** Replica nodes by volume name. */
  readonly volumes?: Readonly<Record<string, readonly string[]>>
  /** Node, memory in GiB, volumes and failover node, by VM name. */
  readonly vms?: Readonly<
    Record<
      string,
      readonly [node: string, gib: number, volumes?: readonly string[], failoverNode?: string]
    >
  >
  readonly guarantees?: readonly Guarantee[]
}

/** Records of a small cluster: each node has a pool "p" of 1 TiB, each volume 10 GiB. */
export function createTestState(
  nodes: readonly NodeLine[],
  workloads: TestWorkloads = {},
): ClusterState {
  const state = createClusterState()
  const { guarantees, vms = {}, volumes = {} } = workloads
  state.apply(
    [
      ...nodes.map((line): Write => ({ kind: 'node', id: line[0], value: nodeOf(line) })),
      ...nodes.map(([node]): Write => ({ kind: 'pool', id: `${node}/p`, value: poolOf(node) })),
      ...Object.entries(volumes).map(
        ([id, replicaNodes]): Write => ({ kind: 'volume', id, value: volumeOf(id, replicaNodes) }),
      ),
      ...Object.entries(vms).map(
        ([id, [node, gib, vmVolumes = [], failoverNode = '']]): Write => ({
          kind: 'virtualMachine',
          id,
          value: vmOf(id, node, gib, vmVolumes, failoverNode),
        }),
      ),
    ],
    1,
  )

  if (guarantees) {
    const policy = { scope: 'Cluster', name: '', version: 1, weights: {}, guarantees } as const
    state.apply([{ kind: 'policy', id: 'cluster', value: { versions: [policy] } }], 2)
  }

  return state
}

function metaOf(name: string, labels: Readonly<Record<string, string>> = {}): Node['meta'] {
  return { name, uid: `uid-${name}`, labels, generation: 1, resourceVersion: 1, createdAt: 0 }
}

function nodeOf([name, rack, memoryGib, phase = 'Online']: NodeLine): Node {
  const memoryBytes = memoryGib * 2 ** 30
  const size = { cpuMillis: 64_000, memoryBytes, storageBytes: 2 ** 40 }
  return {
    meta: metaOf(name, rack === '' ? {} : { [RACK_LABEL]: rack }),
    spec: { schedulable: true, profile: '' },
    status: {
      phase,
      conditions: [],
      capacity: size,
      allocatable: size,
      agentVersion: '',
      address: '',
      desiredGeneration: 0,
      appliedGeneration: 0,
      os: '',
      simulated: false,
      bootId: '',
      capabilities: ['file', 'drbd', 'kvm'],
    },
  }
}

function poolOf(node: string): StoragePool {
  return {
    meta: metaOf('p'),
    spec: { node, kind: 'FILE', path: '/p', overcommitPercent: 100 },
    status: {
      phase: 'Ready',
      conditions: [],
      totalBytes: 2 ** 40,
      freeBytes: 2 ** 40,
      promisedBytes: 0,
      replicaCount: 0,
      reflink: false,
      foreignFiles: [],
    },
  }
}

function volumeOf(name: string, nodes: readonly string[]): Volume {
  const sizeBytes = 10 * 2 ** 30
  const replicas = nodes.map((node) => {
    return {
      node,
      pool: 'p',
      phase: 'Ready' as const,
      role: 'Diskful' as const,
      message: '',
      devicePath: '',
      kernelDevice: '',
      allocatedBytes: 0,
      sizeBytes,
      ...(nodes.length > 1 && { drbdMinor: 1000 }),
    }
  })

  return {
    meta: metaOf(name),
    spec: {
      sizeBytes,
      storageClass: '',
      pool: '',
      replicas: nodes.length,
      nodes: [],
      sourceSnapshot: '',
    },
    status: { phase: 'Ready', conditions: [], replicas, actualSizeBytes: sizeBytes },
  }
}

function vmOf(
  name: string,
  node: string,
  gib: number,
  volumes: readonly string[],
  standbyNode: string,
): VirtualMachine {
  const flavor = createTestFlavor(name, gib)
  if (flavor.demand.type === 'Volume') throw new Error('a machine is no volume')

  const { compute } = flavor.demand.virtualMachine
  return {
    meta: metaOf(name),
    spec: {
      runPolicy: 'Always',
      compute,
      rules: NO_RULES,
      disks: [],
      interfaces: [],
      volumeLocality: 'Preferred',
      evictionPolicy: 'Migrate',
      priority: 0,
    },
    status: {
      phase: 'Running',
      conditions: [],
      node,
      targetNode: '',
      interfaces: [],
      standbyNode,
      reserved: {
        cpuMillis: 250,
        memoryBytes: compute.memoryBytes,
        overheadBytes: 0,
        hugepageBytes: 0,
        hugepageSizeBytes: 0,
        numaNodes: [],
        devices: [],
      },
      disks: volumes.map((volume) => ({ name: volume, volume, local: true, message: '' })),
    },
  }
}
