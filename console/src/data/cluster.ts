/** Cluster-wide queries that several pages share, so each is fetched once. */
import type { FailureTolerance } from '@keelson/shared/model'
import { RACK_LABEL } from '@keelson/shared/model'
import {
  getCapacity,
  getClusterStatus,
  listResyncs,
  summarizeNodes,
  verifyGuarantees,
} from '@keelson/shared/web'
import { mapQueryResult, useQuery } from './queries.ts'

const GIB = 2 ** 30
const FLAVORS = [
  { cpus: 2, memoryGib: 4, diskGib: 20 },
  { cpus: 4, memoryGib: 16, diskGib: 40 },
  { cpus: 8, memoryGib: 32, diskGib: 100 },
  { cpus: 16, memoryGib: 128, diskGib: 500 },
]

/** Above this count, nodes are shown rack by rack. */
const MOST_NODES = 600
/** What changes without a record that does. */
const METRICS_MS = 15_000

/** The cluster with its findings. */
export function useStatus() {
  const on = ['node', 'pool', 'volume', 'vm', 'tenant', 'inventory']
  const answer = useQuery(getClusterStatus, {}, { on, everyMs: METRICS_MS })
  return mapQueryResult(answer, ({ status }) => status!)
}

/** All racks, with their nodes if there are few enough to show at once. */
export function useRacks() {
  const { error, value } = useStatus()
  // Who may not know the number may see many.
  const { nodes: nodeCount = Number.POSITIVE_INFINITY } = value?.counts ?? {}
  const question = (value || error) && { withNodes: nodeCount <= MOST_NODES }
  return useQuery(summarizeNodes, question, { on: ['node', 'pool', 'vm'], everyMs: METRICS_MS })
}

/** Data that is being copied. */
export function useResyncs() {
  return useQuery(listResyncs, {}, { on: ['volume'], everyMs: 3_000, isLater: true })
}

/** The impact of losing any one rack or node now. */
export function useFailureImpact() {
  const guarantees = [{ failureDomain: RACK_LABEL }, { failureDomain: '' }]
  const dependence = { on: ['node', 'volume', 'vm'], isLater: true } as const
  const answer = useQuery(verifyGuarantees, { guarantees }, dependence)
  return mapQueryResult(answer, ({ checks }) => {
    const ofKind = (label: string) =>
      checks.filter(({ guarantee }) => guarantee.failureDomain === label)

    return { racks: ofKind(RACK_LABEL), hosts: ofKind('') }
  })
}

/** Whether data, VMs and the control plane survive the loss of a node; undefined until known. */
export function useTolerance(): FailureTolerance | undefined {
  const dependence = { on: ['node', 'volume', 'vm'], everyMs: METRICS_MS, isLater: true } as const
  return useQuery(getClusterStatus, { withFailureTolerance: true }, dependence).value?.status
    ?.failureTolerance
}

/** How many more VMs of each common flavor fit. */
export function useRemainingCapacity() {
  const flavors = FLAVORS.map(({ cpus, diskGib, memoryGib }) => ({
    name: `${cpus} CPU, ${memoryGib} GiB, 2 × ${diskGib} GiB`,
    virtualMachine: {
      compute: { vcpus: cpus, memoryBytes: memoryGib * GIB },
      newVolumes: [{ sizeBytes: diskGib * GIB, replicas: 2 }],
    },
  }))

  const on = ['node', 'pool', 'volume', 'vm']
  return useQuery(getCapacity, { flavors }, { on, isLater: true })
}
