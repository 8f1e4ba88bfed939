/**
 * Resolves the CPU model of a new VM: applies the cluster's default, and turns "baseline" into the
 * newest model that all eligible nodes support.
 */

import {
  NO_RULES,
  type PlacementRules,
  parseSelector,
  type VirtualMachine,
  type VirtualMachineSpec,
} from '@keelson/shared/model'
import {
  commonModel,
  EMULATION_LABEL,
  fleetView,
  type NodeCpuInfo,
  nodeCpuInfo,
  whyCpuModelUnsupported,
} from '../../../placement/index.ts'
import { type Draft, type StateView, vmEngineStatus } from '../../../state/index.ts'
import type { ResourceOrigin } from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'

/** Stands for the newest model that all eligible nodes support. */
const BASELINE = 'baseline'
/** The model of VMs that name none, unless the cluster has another default. */
export const HOST_MODEL = 'host-model'

/** The CPU model of new VMs that name none. */
export function defaultCpuModel(state: StateView): string {
  return state.cluster.get('info')?.defaultCpuModel ?? HOST_MODEL
}

/** Sets the default CPU model. Raises INVALID_ARGUMENT if no node supports the model. */
export function setDefaultCpuModel(draft: Draft, cpuModel: string): void {
  const keywords = [BASELINE, HOST_MODEL, 'host-passthrough']
  const supports = (cpu: NodeCpuInfo): boolean => whyCpuModelUnsupported(cpuModel, cpu) === null
  if (!keywords.includes(cpuModel) && !eligibleNodeCpus(draft.state, NO_RULES).some(supports)) {
    refuseInvalid(
      `no node supports the CPU model "${cpuModel}"; use ${keywords.join(', ')} or a name such as EPYC-Milan`,
    )
  }

  // "host-model" is the built-in default, so it is stored by omitting the field.
  const { defaultCpuModel: _, ...info } = draft.get('cluster', 'info')!
  const next = cpuModel === HOST_MODEL ? info : { ...info, defaultCpuModel: cpuModel }
  draft.put('cluster', 'info', next)
  draft.event('Normal', 'VmDefaultsChanged', 'cluster/info', `the CPU model is ${cpuModel}`)
}

/**
 * The CPU model to store in a VM's spec: the requested model or else the default, with "baseline"
 * resolved to the newest model that all eligible nodes support. An `existing` VM keeps its model
 * when the cluster gets another default or baseline.
 */
export function resolveCpuModel(
  state: StateView,
  { compute, rules }: VirtualMachineSpec,
  existing: VirtualMachine | undefined,
  origin: ResourceOrigin,
): string {
  const stored = existing?.spec.compute.cpuModel

  // The cluster default does not apply to VMs that Kubernetes manages: KubeVirt has its own.
  const { kubernetes } = existing?.meta ?? origin
  const clusterDefault = kubernetes ? undefined : state.cluster.get('info')?.defaultCpuModel

  // Without a cluster default, an omitted model means "host-model", even for an existing VM.
  const fallback = clusterDefault === undefined ? HOST_MODEL : (stored ?? clusterDefault)
  const model = compute.cpuModel || fallback
  if (model !== BASELINE) return model

  // An existing VM keeps a concrete model such as EPYC-Milan, but not "host-model" or similar.
  const hasNamedModel = stored !== undefined && !stored.startsWith('host-')
  return hasNamedModel ? stored : baselineOf(state, rules)
}

/** The newest model that all eligible nodes support. Raises FAILED_PRECONDITION if none exists. */
function baselineOf(state: StateView, rules: PlacementRules): string {
  const cpus = eligibleNodeCpus(state, rules)
  const model = commonModel(cpus)
  if (model !== undefined) return model

  const vendors = [...new Set(cpus.flatMap(({ vendor }) => vendor ?? []))].sort().join(' and ')
  return refusePrecondition(
    `no CPU model is common to the VM's ${cpus.length} eligible nodes`,
    ...(vendors === '' ? [] : [`their CPUs are from ${vendors}`]),
    'select nodes of one CPU vendor with --node-selector, or pass --cpu-model host-model',
  )
}

/**
 * The CPUs of the nodes that the placement rules allow and that can run VMs. Includes offline and
 * cordoned nodes, because they can run the VM later.
 */
function eligibleNodeCpus(
  state: StateView,
  { excludedNodes, nodes, nodeSelector }: PlacementRules,
): readonly NodeCpuInfo[] {
  const matchesSelector = parseSelector(nodeSelector)
  const view = fleetView(state)
  const isLibvirt = vmEngineStatus(state).engine === 'libvirt'

  return [...state.nodes.values()].flatMap(({ meta: { labels, name }, status }) => {
    const isAllowed = nodes.length === 0 || nodes.includes(name)
    if (!isAllowed || excludedNodes.includes(name) || !matchesSelector(labels)) return []

    // The accelerator "qemu" is software emulation, which a node must opt in to with a label.
    const accelerator = isLibvirt ? status.hypervisor?.accelerator : undefined
    if (accelerator === 'qemu' && labels[EMULATION_LABEL] !== 'true') return []

    // Use a node if it lists its usable CPU models, or has known CPU flags and is not known to lack
    // a hypervisor.
    const cpu = nodeCpuInfo(view, view.fleet.nodeRow(name), isLibvirt)
    const lacksHypervisor = accelerator === ''
    const hasUsableCpuInfo = cpu.usableModels || (cpu.flags && !lacksHypervisor)
    return hasUsableCpuInfo ? cpu : []
  })
}
