/** Stores whether libvirt or KubeVirt runs new VMs, and keeps both from running the same VM. */
import { sameData, type VirtualMachine } from '@keelson/shared/model'
import {
  boundEngine,
  type ClusterInfo,
  createDraft,
  type Draft,
  type StateView,
  vmEngineStatus,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { LIBVIRT } from './libvirt.ts'

/** Chooses the engine of new VMs. */
export function setVmEngine(draft: Draft, setting: 'auto' | 'libvirt' | 'KubeVirt'): void {
  const { vmEngine: _, ...info } = draft.get('cluster', 'info')!
  const next = setting === 'auto' ? info : { ...info, vmEngine: setting }
  storeEngineSetting(draft, next, `the VM engine is set to ${setting}`)
}

/** Records whether the Kubernetes layer has found KubeVirt installed. */
export function decideReportKubeVirt(
  state: StateView,
  { installed, stamp }: CommandOf<'ReportKubeVirt'>,
): Decision {
  const next = { ...state.cluster.get('info')!, kubevirtInstalled: installed }
  const draft = createDraft(state, stamp)

  // Installing KubeVirt must not switch the engine of a cluster that already uses libvirt.
  const before = vmEngineStatus(state)
  const keepsLibvirt = installed && before.engine === LIBVIRT && hasLibvirtNode(state)

  const cause = `KubeVirt is ${installed ? 'installed' : 'not installed'}`
  storeEngineSetting(draft, keepsLibvirt ? { ...next, vmEngine: 'libvirt' } : next, cause)
  return draft.decision({ name: '' })
}

function hasLibvirtNode({ nodes }: StateView): boolean {
  return [...nodes.values()].some(
    ({ status }) => status.hypervisor?.accelerator && !status.simulated,
  )
}

/** Stores the cluster info if it has changed, with an event that names the engine of new VMs. */
function storeEngineSetting(draft: Draft, next: ClusterInfo, cause: string): void {
  if (sameData(next, draft.get('cluster', 'info'))) return

  draft.put('cluster', 'info', next)
  const message = `${cause}: new VMs run on ${vmEngineStatus(draft.state, next).engine}`
  draft.event('Normal', 'VmEngineSelected', 'cluster/info', message)
}

/**
 * Refuses a status report from another engine, such as KubeVirt, for a VM that belongs to libvirt.
 * An engine reports a VM before it starts the guest, so this keeps the VM from running twice.
 */
export function refuseSecondEngine(state: StateView, vm: VirtualMachine, engine: string): void {
  // A VM that has no engine yet belongs to libvirt only if the setting says so, not under "auto".
  if (engine !== LIBVIRT && (boundEngine(vm) ?? vmEngineStatus(state).setting) === LIBVIRT) {
    refusePrecondition(`VM "${vm.meta.name}" belongs to libvirt, so ${engine} must not run it`)
  }
}
