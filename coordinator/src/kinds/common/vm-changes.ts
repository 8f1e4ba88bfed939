/** Describes how a change of its spec affects a VM. */
import { type Effect, formatSize, type VirtualMachine } from '@keelson/shared/model'

/** An effect on a VM. `what` follows its name, as in "restarts". */
export function vmEffect({ meta: { name } }: VirtualMachine, what: string): Effect {
  return { subject: `vm/${name}`, message: `VM "${name}" ${what}`, finding: '' }
}

/** The disks and interfaces that the VM loses. */
export function unpluggedDevices(before: VirtualMachine, after: VirtualMachine): readonly Effect[] {
  const disks = before.status.disks
    .filter(({ volume }) => after.status.disks.every((disk) => disk.volume !== volume))
    .map(({ name }) => `loses its disk ${name}`)

  const interfaces = before.spec.interfaces
    .filter(({ name, network }) =>
      after.spec.interfaces.every((nic) => nic.name !== name || nic.network !== network),
    )
    .map(({ name, network }) => `loses its interface ${name} in network "${network}"`)

  return [...disks, ...interfaces].map((what) => vmEffect(before, what))
}

/** The change of the VM's CPUs and memory, if any. */
export function resizedCompute(before: VirtualMachine, after: VirtualMachine): readonly Effect[] {
  const [from, to] = [before, after].map(
    ({ spec: { compute } }) => `${compute.vcpus} vCPU and ${formatSize(compute.memoryBytes)}`,
  )

  return from === to ? [] : [vmEffect(before, `gets ${to} instead of ${from}`)]
}
