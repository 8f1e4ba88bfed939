/**
 * Records a running guest's CPU as libvirt reports it, and checks whether a migration target can
 * provide it.
 */
import { fleetView } from '../../../placement/index.ts'
import type { Draft, GuestCpu, StateView, VmRecord } from '../../../state/index.ts'
import type { Report } from '../../common/on-nodes.ts'

/** libvirt's errors for a CPU that the target of a migration cannot provide. */
const CPU_ERROR =
  /(guest CPU doesn't match specification|the CPU is incompatible|guest and host CPU are not compatible|unknown CPU (feature|model)).{0,300}/i

/** Records the guest's CPU once per start, from a report of the VM's own node. */
export function recordGuestCpu(draft: Draft, name: string, { status }: Report<'machine'>): void {
  const vm: VmRecord | undefined = draft.get('virtualMachine', name)
  const { cpuFeatures, startedAt } = status
  if (!vm || !cpuFeatures || startedAt === undefined) return

  // Record nothing during a migration. New features could make the chosen target look incompatible,
  // which would turn the live migration into a restart.
  const isMigrating = vm.status.targetNode !== ''
  if (isMigrating) return

  const nodeFeatures = featuresOf(draft.state, vm.status.node)
  const isAlreadyRecorded = vm.guestCpu?.startedAt === startedAt
  if (!nodeFeatures || isAlreadyRecorded) return

  // Keep only features that the node lists too, because QEMU adds some that no node ever lists. A
  // host-passthrough guest reports an empty list, and has all features of its node.
  const features = nodeFeatures.filter(
    (feature) => cpuFeatures.length === 0 || cpuFeatures.includes(feature),
  )

  const next: VmRecord = { ...vm, guestCpu: { startedAt, features, refusals: [] } }
  draft.put('virtualMachine', name, next)
}

/**
 * Records that a migration target refused the guest's CPU, so that the next attempt avoids it. Does
 * nothing unless the migration has ended and `error` is one of libvirt's CPU errors. The boot ID
 * makes the refusal expire when `node` reboots.
 */
export function recordCpuRefusal(draft: Draft, name: string, node: string, error: string): void {
  const vm: VmRecord | undefined = draft.get('virtualMachine', name)
  const cpu = vm && currentCpu(vm)
  const message = CPU_ERROR.exec(error)?.[0]
  const bootId = draft.state.nodes.get(node)?.status.bootId
  if (!vm || !cpu || !message || bootId === undefined) return

  const isMigrating = vm.status.targetNode !== ''
  if (isMigrating) return

  const refusals = [
    ...cpu.refusals.filter((refusal) => refusal.node !== node),
    { node, bootId, message },
  ]

  const next: VmRecord = { ...vm, guestCpu: { ...cpu, refusals } }
  draft.put('virtualMachine', name, next)
}

/** Why the running guest cannot migrate to a node's CPU; undefined if no obstacle is known. */
export function whyCpuIncompatible(
  state: StateView,
  vm: VmRecord,
  toNode: string,
): string | undefined {
  const refusal = currentCpu(vm)?.refusals.find(
    ({ bootId, node }) => node === toNode && bootId === state.nodes.get(toNode)?.status.bootId,
  )
  if (refusal) return `its libvirt has refused the guest's CPU: ${refusal.message}`

  const missing = missingFeatures(state, vm, toNode)
  if (missing.length === 0) return undefined
  return `its CPU lacks ${missing.join(', ')}, which the guest may use`
}

/** The recorded CPU of the guest; undefined if the record is from an earlier start of the VM. */
function currentCpu({ guestCpu, status }: VmRecord): GuestCpu | undefined {
  return guestCpu?.startedAt === status.startedAt ? guestCpu : undefined
}

/** The CPU features that libvirt reports for a node; undefined if it reports none. */
function featuresOf(state: StateView, node: string): readonly string[] | undefined {
  const features = state.nodes.get(node)?.status.hypervisor?.cpuFeatures
  return features?.length ? features : undefined
}

/** Models with which a guest sees the CPU of the node that it starts on. */
const HOST_MODELS: ReadonlySet<string> = new Set(['', 'host-model', 'host-passthrough'])

/**
 * The CPU features that the running guest may use and `toNode` lacks. If the guest's features are
 * not recorded, a guest with a host CPU model is assumed to use all features of its node. Without
 * libvirt's feature lists, the nodes' kernel flags are compared instead.
 */
function missingFeatures(state: StateView, vm: VmRecord, toNode: string): readonly string[] {
  const { node } = vm.status
  const usesHostCpu = HOST_MODELS.has(vm.spec.compute.cpuModel)
  const needed = currentCpu(vm)?.features ?? (usesHostCpu ? featuresOf(state, node) : [])
  const available = featuresOf(state, toNode)
  if (needed && available) return needed.filter((feature) => !available.includes(feature))

  return usesHostCpu ? missingKernelFlags(state, node, toNode) : []
}

/** Kernel flags that programs in guests use. */
const GUEST_FLAGS =
  /^(s*sse|avx|amx|v?aes|bmi|fma|f16c|movbe|movdir|popcnt|abm|adx|sha|rd|clflushopt|clwb|clzero|gfni|v?pclmul|xsave|fsgsbase|pku|erms|invpcid|hle|rtm|umip|la57|cx16|lahf|pdpe1gb|serialize|waitpkg|wbnoinvd)/

/**
 * The kernel CPU flags relevant to guests that `fromNode` has and `toNode` lacks; empty if the
 * flags of either node are unknown. This is an estimate for nodes that do not report libvirt's
 * features.
 */
function missingKernelFlags(state: StateView, fromNode: string, toNode: string): readonly string[] {
  const { facts, fleet } = fleetView(state)
  const [sourceFlags, targetFlags] = [fromNode, toNode].map((name) => {
    const nodeIndex = fleet.nodeRow(name)
    return nodeIndex < 0 ? undefined : facts(nodeIndex).cpuFlags
  })
  if (!sourceFlags || !targetFlags) return []

  return [...sourceFlags].filter((flag) => GUEST_FLAGS.test(flag) && !targetFlags.has(flag)).sort()
}
