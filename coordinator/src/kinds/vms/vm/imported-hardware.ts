/** Validates and completes the SMBIOS UUID and the sector sizes, which imported guests rely on. */
import type { VirtualMachineDisk, VirtualMachineSpec } from '@keelson/shared/model'
import { refuseField } from '../../common/rules.ts'
import { volumeOf } from '../../storage/volume/writers.ts'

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

/**
 * The requested spec, with an omitted SMBIOS UUID or sector size taken from the stored spec,
 * because older clients omit these fields in every update.
 *
 * A default value ("" or 512) is normally left out. It stays explicit if the stored spec has the
 * field, because a client that sends the result as an update would otherwise not reset that field.
 */
export function withImportedHardware(
  { smbiosUuid: requested, ...spec }: VirtualMachineSpec,
  stored: VirtualMachineSpec | undefined,
): VirtualMachineSpec {
  const disks = spec.disks.map((disk) => withSectorSize(disk, stored))
  if (!requested && stored?.smbiosUuid === undefined) return { ...spec, disks }

  return { ...spec, disks, smbiosUuid: requested?.toLowerCase() ?? stored?.smbiosUuid ?? '' }
}

/**
 * The disk with its requested sector size, or else its stored one. The default of 512 bytes is left
 * out unless the stored disk has an explicit size.
 */
function withSectorSize(
  { sectorSizeBytes: requested, ...disk }: VirtualMachineDisk,
  stored: VirtualMachineSpec | undefined,
): VirtualMachineDisk {
  // The sector size belongs to the data, so disks are matched by volume. The disk name is the
  // fallback, because a request need not name a volume that was created with the VM.
  const volume = volumeOf(disk)
  const before = stored?.disks.find((storedDisk) =>
    volume ? volumeOf(storedDisk) === volume : storedDisk.name === disk.name,
  )

  const sectorSizeBytes = requested || before?.sectorSizeBytes || 512
  const isImplicitDefault = sectorSizeBytes === 512 && !before?.sectorSizeBytes
  return isImplicitDefault ? disk : { ...disk, sectorSizeBytes }
}
