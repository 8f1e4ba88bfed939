/** Adds a volume that `backup restore --attach` has restored to a VM. */
import { VirtualMachineDisk, VirtualMachineServiceService } from '@keelson/shared/api'
import { requestFor } from '@keelson/shared/contract'
import { KeelsonError } from '@keelson/shared/errors'
import { localName } from '@keelson/shared/model'
import { requireResponseField } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'

const { getVirtualMachine, updateVirtualMachine } = VirtualMachineServiceService

/** The disk gets the volume's name. A running VM has it plugged in. */
export async function attachVolume(session: Session, name: string, volume: string): Promise<void> {
  const client = await session.client()
  try {
    const { virtualMachine } = await client.call(getVirtualMachine, { name })
    const { meta, spec } = requireResponseField(virtualMachine, `VM "${name}"`)
    const disk = VirtualMachineDisk.fromPartial({
      name: localName(volume),
      source: { $case: 'volume', value: volume },
    })

    const request = requestFor(updateVirtualMachine, {
      name,
      updateMask: ['disks'],
      specPatch: { disks: [...(spec?.disks ?? []), disk] },
      expectedUid: meta?.uid,
      expectedGeneration: meta?.generation,
    })

    const { warning } = await client.call(updateVirtualMachine, request)
    if (warning) session.progress.note(`vm/${name}: ${warning}`)
  } catch (cause) {
    const { code, details, message } = KeelsonError.from(cause)
    throw new KeelsonError(code, `volume "${volume}" is restored, but not attached: ${message}`, {
      details: [...details, `to try again: keelson vm update ${name} --volume ${volume}`],
    })
  }
}
