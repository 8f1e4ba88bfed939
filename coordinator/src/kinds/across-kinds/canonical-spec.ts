/** Converts a spec to its stored form: fills in defaults and normalizes names and sizes. */
import type {
  ImageSpec,
  NetworkSpec,
  NodeSpec,
  StoragePoolSpec,
  TenantSpec,
  VirtualMachineSpec,
  VolumeSpec,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { canonicalTaints } from '../cluster/node/node.ts'
import { admitTenantSpec } from '../cluster/tenant/admit.ts'
import type { AnyResource } from '../kind.ts'
import { admitNetworkSpec } from '../networks/network/index.ts'
import { withStoredPrefix } from '../networks/network/routed-prefix.ts'
import { planDisks } from '../storage/disk/plan.ts'
import { admitImageSpec } from '../storage/image/resource.ts'
import { withVisibility } from '../storage/image/visibility.ts'
import { admitPoolSpec } from '../storage/pool/admit.ts'
import { admitVolumeSpec } from '../storage/replica/admit.ts'
import { admitVmSpec } from '../vms/vm/admit.ts'
import { completeVmSpec } from '../vms/vm/spec-defaults.ts'

type Canonicalise = (spec: never, name: string, state: StateView) => object

/** Kinds whose admission is not declared in `Resource.written`, or needs the state. */
const BY_KIND: Readonly<Record<string, Canonicalise>> = {
  image(spec: ImageSpec, name, state) {
    const stored = state.table('image').get(name)
    return withVisibility(admitImageSpec(spec), stored?.meta.tenant ?? '', stored?.spec)
  },
  network: (spec: NetworkSpec, name, state) =>
    withStoredPrefix(admitNetworkSpec(spec), state.table('network').get(name)?.spec),
  node: ({ taints, witness, ...spec }: NodeSpec) => ({
    ...spec,
    ...(taints && { taints: canonicalTaints(taints) }),
    ...(witness && { witness }),
  }),
  tenant: (spec: TenantSpec, name) => admitTenantSpec(name, spec),
  virtualMachine(spec: VirtualMachineSpec, name, state) {
    // Choosing a new baseline looks at nodes, which only the authorised update may do.
    const stored = state.virtualMachines.get(name)?.spec.compute.cpuModel
    const isNewBaseline = spec.compute.cpuModel === 'baseline' && stored?.startsWith('host-')
    return admitVmSpec(name, isNewBaseline ? spec : completeVmSpec(state, name, spec))
  },
  volume: (spec: VolumeSpec) => ({
    ...admitVolumeSpec({ ...spec, sourceSnapshot: '' }),
    sourceSnapshot: spec.sourceSnapshot,
  }),
  pool(asked: StoragePoolSpec, name, state) {
    const spec = admitPoolSpec(name, asked)
    if (!spec.disks) return spec
    return { ...spec, disks: planDisks(state, name, spec).map(({ path }) => path) }
  },
}

/** The stored form of a spec for an existing resource. Raises what admission raises. */
export function canonicalSpec(
  state: StateView,
  { kind, written }: AnyResource,
  name: string,
  spec: object,
): object {
  return BY_KIND[kind]?.(spec as never, name, state) ?? written?.admit(spec) ?? spec
}
