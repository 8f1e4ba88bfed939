/** Validates the SMBIOS UUID and the sector sizes, which imported guests rely on. */
import type { VirtualMachineSpec } from '@keelson/shared/model'
import { refuseField } from '../../common/rules.ts'

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/

/** Raises INVALID_ARGUMENT for a malformed SMBIOS UUID or an unsupported sector size. */
export function checkImportedHardware({ disks, smbiosUuid }: VirtualMachineSpec): void {
  if (smbiosUuid && !UUID.test(smbiosUuid)) {
    refuseField('spec.smbios_uuid', 'must be a UUID such as "5f1c3a52-7d0e-4b8a-9c47-2e6b1d9a0f33"')
  }

  for (const [index, { bus, sectorSizeBytes = 512 }] of disks.entries()) {
    if (sectorSizeBytes === 512) continue

    const path = `spec.disks[${index}].sector_size_bytes`
    if (sectorSizeBytes !== 4096) refuseField(path, `${sectorSizeBytes} is neither 512 nor 4096`)

    if (bus !== 'Virtio' && bus !== 'Scsi') {
      refuseField(path, '4096-byte sectors need the virtio or SCSI bus')
    }
  }
}
