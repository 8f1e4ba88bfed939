/** Simulates the client of a VM import. */
import { RunPolicy, VirtualMachineSpec } from '@keelson/shared/api'
import { virtualMachineSpecCodec } from '@keelson/shared/codec'
import { type CommandFields, importingVms, isOnline } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'

/** The VM "imported", with one disk of two replicas. */
export function importRequest(volumeUid: string): CommandFields<'ImportVirtualMachine'> {
  const value = { name: 'imported-root', spec: { sizeBytes: 2n ** 30n, replicas: 2 } }
  const wire = VirtualMachineSpec.fromPartial({
    runPolicy: RunPolicy.RUN_POLICY_HALTED,
    compute: { vcpus: 1, memoryBytes: 2n ** 30n },
    disks: [{ name: 'root', source: { $case: 'newVolume', value } }],
  })

  const spec = virtualMachineSpecCodec.read(wire, 'spec')
  return { name: 'imported', labels: {}, spec, volumeUids: [volumeUid] }
}

/** The last request of each client whose nodes can write. */
export function* finishedCopies(
  state: StateView,
): Generator<CommandFields<'RecordImportProgress'>> {
  for (const { diskImport, meta } of importingVms(state)) {
    const { disks, session, stage } = diskImport
    if (stage !== 'Copying' || !disks.every(({ node }) => isOnline(state, node))) continue

    yield {
      name: meta.name,
      session,
      disks: disks.map(({ disk, sizeBytes }) => ({ disk, copiedBytes: sizeBytes, checksum: '' })),
      complete: true,
    }
  }
}
