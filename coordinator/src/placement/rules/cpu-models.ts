/**
 * Determines which nodes can run a guest CPU model. libvirt decides where the agent reports its
 * list. Otherwise, as for KubeVirt, the node's labels and kernel flags give an estimate.
 */
import type { FleetView } from '../view/index.ts'

/** A guest CPU model's vendor, and the features that distinguish it from other models. */
interface CpuModel {
  readonly vendor: string
  readonly flags: readonly string[]
}

const HASWELL = ['avx2', 'bmi1', 'bmi2', 'fma', 'movbe']
const SKYLAKE = [...HASWELL, 'adx', 'rdseed', 'avx512f', 'avx512dq', 'avx512bw', 'avx512vl']
const ICELAKE = [...SKYLAKE, 'avx512_vnni', 'vaes', 'gfni']
const ZEN = ['avx2', 'bmi2', 'sha_ni', 'rdseed', 'clzero']
const ZEN_3 = [...ZEN, 'rdpid', 'wbnoinvd', 'vaes', 'vpclmulqdq', 'pku']

/** Grouped by vendor, oldest first. */
const MODELS: Readonly<Record<string, CpuModel>> = {
  Nehalem: { vendor: 'GenuineIntel', flags: ['ssse3', 'sse4_2', 'popcnt'] },
  Haswell: { vendor: 'GenuineIntel', flags: HASWELL },
  Broadwell: { vendor: 'GenuineIntel', flags: [...HASWELL, 'adx', 'rdseed'] },
  'Skylake-Server': { vendor: 'GenuineIntel', flags: SKYLAKE },
  'Cascadelake-Server': { vendor: 'GenuineIntel', flags: [...SKYLAKE, 'avx512_vnni'] },
  'Icelake-Server': { vendor: 'GenuineIntel', flags: ICELAKE },
  SapphireRapids: { vendor: 'GenuineIntel', flags: [...ICELAKE, 'amx_tile', 'avx512_bf16'] },
  EPYC: { vendor: 'AuthenticAMD', flags: ZEN },
  'EPYC-Rome': { vendor: 'AuthenticAMD', flags: [...ZEN, 'rdpid', 'wbnoinvd'] },
  'EPYC-Milan': { vendor: 'AuthenticAMD', flags: ZEN_3 },
  'EPYC-Genoa': { vendor: 'AuthenticAMD', flags: [...ZEN_3, 'avx512f', 'avx512_bf16'] },
}

/** The facts that decide which guest CPU models a node supports. */
export interface NodeCpuInfo {
  readonly labels: Readonly<Record<string, string>>
  readonly vendor: string | undefined
  readonly flags: ReadonlySet<string> | undefined
  /** The models that libvirt lists as usable; absent if they are not known. */
  readonly usableModels?: readonly string[]
}

/**
 * Collects the facts that decide which guest CPU models a node supports. The model list from the
 * node's libvirt is included only for a VM that runs on that libvirt, and not on KubeVirt.
 */
export function nodeCpuInfo(view: FleetView, node: number, isLibvirt: boolean): NodeCpuInfo {
  const { cpuFlags: flags, cpuVendor: vendor } = view.facts(node)
  const cpu = { labels: view.fleet.nodes[node]!.labels, vendor, flags }
  const usableModels = view.nodes[node]?.status.hypervisor?.cpuModels ?? []
  return isLibvirt && usableModels.length > 0 ? { ...cpu, usableModels } : cpu
}

/** Why a node cannot provide the guest CPU model; null if it can. */
export function whyCpuModelUnsupported(model: string, node: NodeCpuInfo): string | null {
  if (model === '' || model === 'host-model' || model === 'host-passthrough') return null

  if (node.usableModels) {
    return node.usableModels.includes(model)
      ? null
      : `libvirt does not list CPU model ${model} as usable`
  }

  // Without libvirt's list, trust KubeVirt's label, or else compare the vendor and CPU flags with
  // those of the base model (the name without variant suffixes).
  if (node.labels[`cpu-model.node.kubevirt.io/${model}`] === 'true') return null

  const definition = MODELS[model.replace(/-(noTSX|IBRS|v\d+)/g, '')]
  if (!definition) return `node has no label cpu-model.node.kubevirt.io/${model}`
  if (!node.flags) return 'CPU features of the node are not known'

  if (node.vendor !== undefined && node.vendor !== definition.vendor) {
    return `CPU is from ${node.vendor}, ${model} is from ${definition.vendor}`
  }

  const missing = definition.flags.filter((flag) => !node.flags?.has(flag))
  return missing.length > 0 ? `CPU lacks ${missing.join(', ')} of ${model}` : null
}

/**
 * Baseline candidates, best first. Variants without TSX are preferred, because microcode updates
 * remove it. AMD comes first, because its CPUs can also provide the older Intel models.
 */
const BASELINES = [
  'EPYC-Turin',
  'EPYC-Genoa',
  'EPYC-Milan',
  'EPYC-Rome',
  'EPYC-IBPB',
  'EPYC',
  'GraniteRapids',
  'SapphireRapids',
  'SierraForest',
  'Icelake-Server-noTSX',
  'Cascadelake-Server-noTSX',
  'Skylake-Server-noTSX-IBRS',
  'Skylake-Client-noTSX-IBRS',
  'Broadwell-noTSX',
  'Haswell-noTSX',
  'IvyBridge',
  'SandyBridge',
  'Westmere',
  'Nehalem',
  'qemu64',
]

/** The best model that all nodes support; none for mixed vendors, where migration is unsafe. */
export function commonModel(nodes: readonly NodeCpuInfo[]): string | undefined {
  const vendors = new Set(nodes.flatMap(({ vendor }) => vendor ?? []))
  if (nodes.length === 0 || vendors.size > 1) return undefined
  return BASELINES.find((model) =>
    nodes.every((node) => whyCpuModelUnsupported(model, node) === null),
  )
}

/** The required CPU features that the node lacks; undefined if its features are not known. */
export function missingFeatures(
  required: readonly string[],
  { flags, labels }: NodeCpuInfo,
): readonly string[] | undefined {
  // A feature is present if KubeVirt has labelled the node with it, or the CPU has the flag.
  const unconfirmed = required.filter(
    (flag) => labels[`cpu-feature.node.kubevirt.io/${flag}`] !== 'true',
  )
  if (unconfirmed.length > 0 && !flags) return undefined

  // libvirt writes sse4.2 where the kernel writes sse4_2.
  return unconfirmed.filter((flag) => !flags?.has(flag) && !flags?.has(flag.replace(/[.-]/g, '_')))
}
