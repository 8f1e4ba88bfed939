/** The cluster's choice of VM engine. */
import { sameData, type VirtualMachine } from '@keelson/shared/model'
import {
  boundEngine,
  type ClusterInfo,
  createDraft,
  type StateView,
  vmEngineStatus,
} from '../../state/index.ts'
import type { CommandOf, Decision, Stamp } from '../common/command.ts'
import { forbid, invalid } from '../common/refuse.ts'
import { LIBVIRT } from './libvirt.ts'

const SETTINGS = ['auto', 'libvirt', 'KubeVirt'] as const

/** Changes the setting; INVALID_ARGUMENT for an unknown one. */
export function decideSetVmEngine(state: StateView, command: CommandOf<'SetVmEngine'>): Decision {
  const setting = SETTINGS.find((one) => one.toLowerCase() === command.setting.toLowerCase())
  if (!setting) invalid(`setting: the VM engine must be one of ${SETTINGS.join(', ')}`)
  const { vmEngine: _, ...info } = state.cluster.get('info')!
  const next = setting === 'auto' ? info : { ...info, vmEngine: setting }
  return change(state, command.stamp, next, `the VM engine is set to ${setting}`)
}

/** Records what the Kubernetes layer has found. */
export function decideReportKubeVirt(
  state: StateView,
  { installed, stamp }: CommandOf<'ReportKubeVirt'>,
): Decision {
  const next = { ...state.cluster.get('info')!, kubevirtInstalled: installed }
  return change(state, stamp, next, `KubeVirt is ${installed ? 'installed' : 'not installed'}`)
}

function change(state: StateView, stamp: Stamp, next: ClusterInfo, cause: string): Decision {
  const draft = createDraft(state, stamp)
  if (!sameData(next, state.cluster.get('info'))) {
    draft.put('cluster', 'info', next)
    const message = `${cause}: new VMs run on ${vmEngineStatus(state, next).engine}`
    draft.event('Normal', 'VmEngineSelected', 'cluster/info', message)
  }
  return draft.decision({ name: '' })
}

/** An engine reports a VM before it starts it, so refusing the report prevents a second guest. */
export function refuseSecondEngine(state: StateView, vm: VirtualMachine, engine: string): void {
  if (engine !== LIBVIRT && (boundEngine(vm) ?? vmEngineStatus(state).setting) === LIBVIRT)
    forbid(`VM "${vm.meta.name}" belongs to libvirt, so ${engine} must not run it`)
}
