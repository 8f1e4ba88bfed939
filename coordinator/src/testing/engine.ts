/** Simulates the VM status reports of libvirt or KubeVirt in tests. */
import type { VirtualMachine } from '@keelson/shared/model'
import type { Fields } from './world.ts'

/** What an engine says of a VM when it has done all that the VM's record asks for. */
export function convergedEngineReport({
  meta,
  spec,
  status,
}: VirtualMachine): Fields<'ReportVirtualMachine'> {
  const { name } = meta
  if (meta.deletionRequestedAt !== undefined) return { name }

  const node = spec.runPolicy === 'Halted' ? '' : status.targetNode || status.node
  const phase = node === '' ? 'Stopped' : 'Running'
  return { name, report: { name: 'KubeVirt', phase, node, message: '', addresses: [] } }
}
