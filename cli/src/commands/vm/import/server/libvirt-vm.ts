/** Reads a VM's hardware from `virsh dumpxml`, in which libvirt has filled in its defaults. */
import { findAll } from '@keelson/shared/xml'
import { parseXml, type XmlElement } from '@rgrove/parse-xml'
import { libvirtOmissions } from './libvirt-omissions.ts'
import { has, textAt } from './libvirt-xml.ts'
import type {
  FirmwareKind,
  ImageRef,
  OtherBootDevice,
  SourceDisk,
  SourceInterface,
  SourceVm,
} from './source.ts'

const STATE_DIRECTORY = '/var/lib/libvirt'
/** These match the libosinfo ID that virt-install and virt-manager record. */
const LINUX = /id="http:\/\/[^"]*(linux|centos|debian|fedora|redhat|suse|ubuntu)/
const WINDOWS_BEFORE_VISTA = /id="http:\/\/microsoft\.com\/win\/(2k|2k3|2k3r2|xp)"/

/** The VM that a domain describes. Its autostart flag is not part of the XML. */
export function readLibvirtVm(xml: string): Omit<SourceVm, 'startsAtBoot'> {
  const domain = parseXml(xml).root!
  const uuid = textAt(domain, 'uuid') ?? ''
  const arch = textAt(domain, 'os/type@arch') ?? 'x86_64'
  const firmware = firmwareOf(domain)
  const drives = findAll(domain, 'devices/disk').filter(
    (disk) => has(disk, 'source') && disk.attributes.device !== 'floppy',
  )

  return {
    uuid,
    vcpus: Number(textAt(domain, 'vcpu@current') ?? textAt(domain, 'vcpu')),
    memoryBytes: Number(textAt(domain, 'memory')) * 1024,
    firmware,
    uefiVariables: firmware === 'bios' ? undefined : variablesOf(domain),
    hasTpm: has(domain, 'devices/tpm'),
    tpmState: tpmStateOf(domain, uuid),
    isWindows: has(domain, 'features/hyperv') || xml.includes('id="http://microsoft.com/win'),
    lacksAhci: WINDOWS_BEFORE_VISTA.test(xml),
    isLinux: LINUX.test(xml),
    hasLocalClock: ['localtime', 'timezone'].includes(textAt(domain, 'clock@offset') ?? ''),
    isQ35: textAt(domain, 'os/type@machine')?.includes('q35') ?? false,
    disks: drives
      .map((disk) => readDisk(domain, disk, bootOrderOf(domain, disk, drives)))
      .filter(({ image, isCd, problem }) => !isCd || image.name !== '' || problem),
    interfaces: findAll(domain, 'devices/interface').map(readInterface),
    otherBootDevices: otherBootDevices(domain),
    bootRisks: bootRisks(domain),
    omissions: libvirtOmissions(domain),
    problems: ['x86_64', 'i686'].includes(arch)
      ? []
      : [`its architecture is ${arch}, and only x86 VMs can be imported`],
  }
}

function firmwareOf(domain: XmlElement): FirmwareKind {
  const isUefi =
    textAt(domain, 'os@firmware') === 'efi' ||
    textAt(domain, 'os/loader@type') === 'pflash' ||
    /ovmf/i.test(textAt(domain, 'os/loader') ?? '')
  if (!isUefi) return 'bios'

  const hasKeys =
    /\.(ms|secboot)\./.test(textAt(domain, 'os/nvram@template') ?? '') ||
    findAll(domain, 'os/firmware/feature').some(
      ({ attributes }) => attributes.name === 'enrolled-keys' && attributes.enabled === 'yes',
    )

  return hasKeys ? 'uefi-secure-boot' : 'uefi'
}

/** If libvirt selects the firmware at each start, the XML may not name the file. */
function variablesOf(domain: XmlElement): ImageRef {
  const name =
    textAt(domain, 'os/nvram') ??
    pathAt(domain, 'os/nvram/source') ??
    `${STATE_DIRECTORY}/qemu/nvram/${textAt(domain, 'name')}_VARS.fd`

  return { name, format: textAt(domain, 'os/nvram@format') ?? 'raw' }
}

function tpmStateOf(domain: XmlElement, uuid: string): ImageRef | undefined {
  const [backend] = findAll(domain, 'devices/tpm/backend')
  if (backend?.attributes.type !== 'emulator' || backend.attributes.version === '1.2') {
    return undefined
  }

  const path = textAt(backend, 'source@path') ?? `${STATE_DIRECTORY}/swtpm/${uuid}/tpm2`
  const isFile = textAt(backend, 'source@type') === 'file'
  return { name: isFile ? path : `${path}/tpm2-00.permall`, format: 'raw' }
}

function pathAt(parent: XmlElement, source: string): string | undefined {
  return textAt(parent, `${source}@file`) ?? textAt(parent, `${source}@dev`)
}

function isCd({ attributes }: XmlElement): boolean {
  return attributes.device === 'cdrom'
}

/** `<os><boot dev="hd"/>` means the first disk of that type. */
function bootOrderOf(domain: XmlElement, disk: XmlElement, drives: readonly XmlElement[]): number {
  const types = findAll(domain, 'os/boot').map(({ attributes }) => attributes.dev)
  const position = types.indexOf(isCd(disk) ? 'cdrom' : 'hd')
  if (position >= 0 && drives.find((one) => isCd(one) === isCd(disk)) === disk) return position
  return Number(textAt(disk, 'boot@order') ?? Number.POSITIVE_INFINITY)
}

function otherBootDevices(domain: XmlElement): OtherBootDevice[] {
  if (has(domain, 'os/kernel')) {
    return [{ description: 'a kernel on the server', bootOrder: -1, isNetwork: false }]
  }

  const network = { description: 'the network', isNetwork: true }
  const byType = findAll(domain, 'os/boot').flatMap(({ attributes }, bootOrder) =>
    attributes.dev === 'network' ? { ...network, bootOrder } : [],
  )

  const byDevice = findAll(domain, 'devices/*')
    .filter((device) => device.name !== 'disk' && has(device, 'boot'))
    .map((device) => {
      const bootOrder = Number(textAt(device, 'boot@order'))
      if (device.name === 'interface') return { ...network, bootOrder }
      return { description: `a passed-through <${device.name}>`, bootOrder, isNetwork: false }
    })

  return [...byType, ...byDevice]
}

function bootRisks(domain: XmlElement): string[] {
  const risks = findAll(domain, 'devices/disk')
    .filter(({ attributes }) => attributes.device === 'lun')
    .map((disk) => `${textAt(disk, 'target@dev')}: the LUN is assumed to have 512-byte sectors`)

  if (has(domain, 'qemu:commandline') || has(domain, 'qemu:override')) {
    risks.push('the guest may depend on its extra QEMU arguments')
  }

  return risks
}

function emulatedControllerOf(domain: XmlElement, disk: XmlElement): string | undefined {
  if (textAt(disk, 'target@bus') !== 'scsi') return undefined

  const wanted = textAt(disk, 'address@controller') ?? '0'
  const controller = findAll(domain, 'devices/controller').find(
    ({ attributes: { index = '0', type } }) => type === 'scsi' && index === wanted,
  )

  const model = controller?.attributes.model ?? 'lsilogic'
  return model.startsWith('virtio') ? undefined : model
}

function readDisk(domain: XmlElement, disk: XmlElement, bootOrder: number): SourceDisk {
  return {
    name: textAt(disk, 'target@dev') ?? '',
    bus: textAt(disk, 'target@bus') ?? '',
    controller: emulatedControllerOf(domain, disk),
    sectorSizeBytes: isCd(disk) ? 512 : Number(textAt(disk, 'blockio@logical_block_size') ?? 512),
    isCd: isCd(disk),
    isReadOnly: isCd(disk) || has(disk, 'readonly'),
    bootOrder,
    image: {
      name: pathAt(disk, 'source') ?? textAt(disk, 'source@volume') ?? '',
      pool: textAt(disk, 'source@pool'),
      format: textAt(disk, 'driver@type') ?? 'raw',
      backingFiles: has(disk, 'backingStore/source') ? backingFilesOf(disk) : undefined,
    },
    problem: diskProblem(disk),
  }
}

function backingFilesOf(layer: XmlElement): string[] {
  const [backing] = findAll(layer, 'backingStore')
  const path = backing && pathAt(backing, 'source')
  return path ? [path, ...backingFilesOf(backing)] : []
}

function diskProblem(disk: XmlElement): string | undefined {
  const { type = 'file' } = disk.attributes
  const advice = 'copy it to a plain file with qemu-img convert'
  if (!['file', 'block', 'volume'].includes(type)) return `it is a ${type} disk; ${advice}`

  if (has(disk, 'encryption') || has(disk, 'source/encryption')) {
    return `libvirt encrypts it; ${advice}`
  }

  return has(disk, 'source/slices') ? `it is a slice of a file; ${advice}` : undefined
}

function readInterface(nic: XmlElement, index: number): SourceInterface {
  const source =
    textAt(nic, 'source@network') ?? textAt(nic, 'source@bridge') ?? textAt(nic, 'source@dev')

  const portGroup = textAt(nic, 'source@portgroup')
  const isTrunk = textAt(nic, 'vlan@trunk') === 'yes'
  return {
    name: `net${index}`,
    // A port group can stand for a VLAN.
    bridge: portGroup ? `${source}/${portGroup}` : (source ?? nic.attributes.type ?? ''),
    vlan: isTrunk ? undefined : Number(textAt(nic, 'vlan/tag@id')) || undefined,
    macAddress: textAt(nic, 'mac@address') ?? '',
    model: textAt(nic, 'model@type')?.replace(/^virtio-.*/, 'virtio') ?? 'passthrough',
    isConnected: textAt(nic, 'link@state') !== 'down',
    ipAddresses: [],
  }
}
