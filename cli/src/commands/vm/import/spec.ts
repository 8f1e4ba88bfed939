/** Builds an imported VM's spec from the OVA's hardware and the flags that override it. */
import {
  type CloudInit,
  Firmware,
  InterfaceModel,
  RunPolicy,
  VirtualMachineDisk,
  VirtualMachineSpec,
  VolumeSpec,
} from '@keelson/shared/api'
import { parseBitRate } from '@keelson/shared/bit-rate'
import { copyFields } from '@keelson/shared/copies'
import { alignUp, checkScopedName } from '@keelson/shared/model'
import { usageError } from '../../../errors/index.ts'
import { sshLoginFlags } from '../../../servers/index.ts'
import {
  choice,
  type Flag,
  labels,
  memoryBytes as memoryFlag,
  mutationFlags,
  repeated,
  required,
  sizeBytes,
  text,
  texts,
  toggle,
  valueFlag,
  wholeNumber,
} from '../../../verb/index.ts'
import { cloudInitFlags } from '../../cloud-init/index.ts'
import {
  GUEST_SYSTEMS,
  guestOs,
  interfacesOf,
  network,
  parseBus,
} from '../../workload-flags/index.ts'
import type { Ova } from './ova.ts'

/** The flags of `vm import`. */
export const importFlags = {
  from: required(
    text('source', 'OVA file, vsphere://USER@HOST, or ssh://root@HOST for Proxmox or libvirt', {
      complete: 'file',
    }),
  ),
  source: text('vm', "name or ID of the VM on the server (default: the new VM's name)"),
  all: toggle('import all VMs of the server under their own names'),
  mapNetwork: repeated(
    'bridge[.vlan]=network',
    'network for the interfaces on a bridge or port group, or "none"; may be repeated',
    parseNetworkMapping,
  ),
  skipDisk: texts(
    'name',
    'leave out a disk of the VM on the server, such as scsi1; may be repeated',
  ),
  resetTpm: toggle("give the VM an empty TPM instead of the server's TPM state"),
  newUuid: toggle("give the VM a new SMBIOS UUID instead of the source's, as for a template"),
  allowUnbootable: toggle('import a VM even if it cannot boot'),
  warm: toggle('copy the disks while the VM runs, so that the cutover sends only the changes'),
  waitForShutdown: toggle('wait until the source VM is shut down, and then import it'),
  linkSpeed: valueFlag(
    'rate',
    'speed of the link to the source, for the downtime in a dry run (default: 1Gbit/s)',
    parseBitRate,
  ),
  ...sshLoginFlags,
  passwordFile: text('file', 'file with the vSphere password (default: ask)', { complete: 'file' }),
  fingerprint: text(
    'fingerprint',
    "SHA-256 fingerprint of vSphere's certificate (default: the system's CAs, or ask)",
  ),
  readTwice: toggle('verify the disks by downloading them from vSphere again'),
  deploymentOption: text('id', "deployment option of the OVA (default: the OVA's default)"),
  cpu: wholeNumber('count', 'number of vCPUs (default: from the source)', [1, 1024]),
  memory: memoryFlag('memory size (default: from the source)'),
  firmware: choice(
    ['bios', 'uefi', 'uefi-secure-boot'],
    'boot firmware (default: from the source)',
  ),
  guestOs,
  bootDisk: text(
    'address',
    'disk or CD to boot from, such as scsi0:1 or vdb (default: from the source)',
  ),
  skipCds: toggle('do not import CD images'),
  diskBus: choice(
    ['virtio', 'scsi', 'sata'],
    'bus of all disks (default: as on the server if possible; for an OVA virtio, or sata for Windows)',
  ),
  nicModel: choice(
    ['virtio', 'e1000e'],
    'model of all interfaces (default: as on the server; for an OVA virtio, or e1000e for Windows)',
  ),
  network,
  ...cloudInitFlags,
  class: text('name', 'storage class of the volumes', { complete: 'class' }),
  pool: text('name', 'use only pools with this name', { complete: 'pool' }),
  replicas: wholeNumber('count', 'number of replicas of each volume', [1, 8]),
  node: texts('name', 'place only on these nodes; may be repeated', { complete: 'node' }),
  start: toggle('start the VM after the import'),
  maxDiskSize: sizeBytes(
    'refuse a disk of an OVA that expands to more (default: its declared capacity)',
  ),
  tenant: text('name', "owning tenant (default: the token's tenant)", { complete: 'tenant' }),
  label: labels('labels to set; may be repeated'),
  ...mutationFlags,
} as const

function parseNetworkMapping(value: string): readonly [bridge: string, network: string] {
  const [, bridge, name] = /^(.+)=([^=]+)$/.exec(value) ?? []
  if (!bridge || !name) throw usageError(`"${value}" is not a mapping such as vmbr0.20=lan`)
  return [bridge, checkScopedName('network', name)]
}

/** The values of the flags. */
export type ImportFlags = {
  readonly [K in keyof typeof importFlags]: (typeof importFlags)[K] extends Flag<infer T>
    ? T
    : never
}

/** The volume of one disk. */
export interface DiskSource {
  readonly sizeBytes: number
  readonly image?: string | undefined
}

/** By the value of `--firmware`. */
export const FIRMWARE = {
  bios: Firmware.FIRMWARE_UNSPECIFIED,
  uefi: Firmware.FIRMWARE_UEFI,
  'uefi-secure-boot': Firmware.FIRMWARE_UEFI_SECURE_BOOT,
} as const

/** Exporters round capacities differently, so sizes are compared in whole MiB. */
export function wholeMib(bytes: number): number {
  return alignUp(bytes, 2 ** 20)
}

/** The guest system of an OVA, and the bus of its hard disks. */
export function guestOf(
  ova: Ova,
  flags: ImportFlags,
): { readonly isWindows: boolean; readonly bus: string } {
  const isWindows = flags.guestOs ? flags.guestOs === 'windows' : ova.isWindows
  return { isWindows, bus: flags.diskBus ?? (isWindows ? 'sata' : 'virtio') }
}

/** Without cloud-init data, the guest keeps its identity. */
export function importedSpec(
  ova: Ova,
  flags: ImportFlags,
  sources: readonly DiskSource[],
  cloudInit: CloudInit | undefined,
): VirtualMachineSpec {
  const vcpus = flags.cpu ?? ova.vcpus
  const memoryBytes = flags.memory ?? BigInt(wholeMib(ova.memoryBytes))
  if (!vcpus || vcpus > 1024 || !memoryBytes) {
    throw usageError('the OVA has no usable CPU count or memory size', 'specify --cpu and --memory')
  }

  const { bus, isWindows } = guestOf(ova, flags)
  const isEmulated = flags.nicModel ? flags.nicModel === 'e1000e' : isWindows
  const model = isEmulated ? InterfaceModel.INTERFACE_MODEL_E1000E : undefined
  const compute = copyFields('ComputeDemand', 'import', {
    vcpus,
    memoryBytes,
    firmware: FIRMWARE[flags.firmware ?? ova.firmware],
    tpm: ova.hasTpm,
    guestOs: isWindows ? GUEST_SYSTEMS.windows : undefined,
  })

  const disks = ova.disks.map(({ isCd }, index) =>
    copyFields('VirtualMachineDisk', 'import', VirtualMachineDisk.fromPartial({ readOnly: isCd }), {
      name: diskName(ova, index),
      // The guest sees a read-only SATA disk as a CD.
      bus: parseBus(isCd ? 'sata' : bus),
      source: {
        $case: 'newVolume',
        value: { name: '', keep: false, spec: volumeSpec(flags, sources[index]!) },
      },
    }),
  )

  const smbiosUuid = flags.newUuid ? undefined : ova.smbiosUuid
  const described = VirtualMachineSpec.fromPartial({ compute, disks, smbiosUuid })
  const requested = VirtualMachineSpec.fromPartial({
    runPolicy: flags.start ? RunPolicy.RUN_POLICY_UNSPECIFIED : RunPolicy.RUN_POLICY_HALTED,
    rules: { nodes: [...flags.node] },
    interfaces: interfacesOf(flags.network.map((one) => ({ model, ...one }))),
    cloudInit,
  })

  return VirtualMachineSpec.fromPartial(
    copyFields('VirtualMachineSpec', 'import', described, requested),
  )
}

/** Hard disks are "root", "disk1" and so on, and CDs "cd", "cd1". */
export function diskName({ disks }: Ova, index: number): string {
  const { isCd } = disks[index]!
  const earlier = disks.slice(0, index).filter((one) => one.isCd === isCd).length
  if (isCd) return `cd${earlier || ''}`
  return earlier === 0 ? 'root' : `disk${earlier}`
}

/** The volume of an imported disk. */
export function volumeSpec(flags: ImportFlags, source: DiskSource): VolumeSpec {
  const described = VolumeSpec.fromPartial({ sizeBytes: BigInt(wholeMib(source.sizeBytes)) })
  return copyFields('VolumeSpec', 'import', described, {
    image: source.image,
    storageClass: flags.class,
    pool: flags.pool,
    replicas: flags.replicas,
  })
}
