/** Reads a VM's hardware from its Proxmox configuration, with qemu-server's defaults. */
import { isIP } from 'node:net'
import {
  isOn,
  numberedKeys,
  type Options,
  parseProperties,
  parseProxmoxConfig,
} from './proxmox-config.ts'
import { proxmoxOmissions } from './proxmox-omissions.ts'
import type { ImageRef, OtherBootDevice, SourceDisk, SourceInterface, SourceVm } from './source.ts'

/** In the order in which Proxmox looks for a boot disk. */
const BUSES = ['ide', 'scsi', 'virtio', 'sata']
const CLOUD_INIT_DRIVE = /[:/](vm-\d+-)?cloudinit(\.\w+)?$/
const MAC = /^([\da-f]{2}:){5}[\da-f]{2}$/i
const MIB = 2 ** 20

/** The VM that a configuration file describes. */
export function readProxmoxVm(text: string): SourceVm {
  const config = parseProxmoxConfig(text)
  const { current } = config
  const property = (key: string, name: string): string | undefined =>
    parseProperties(current.get(key), name).get(name)

  const sockets = Number(current.get('sockets') ?? current.get('smp') ?? 1)
  const isWindows = current.get('ostype')?.startsWith('w') ?? false
  const isUefi = current.get('bios') === 'ovmf'
  const efi = parseProperties(current.get('efidisk0'), 'file')
  const hasKeys = efi.get('efitype') === '4m' && isOn(efi.get('pre-enrolled-keys'))
  const uefi = hasKeys ? 'uefi-secure-boot' : 'uefi'
  const tpm = parseProperties(current.get('tpmstate0'), 'file')
  const omissions = proxmoxOmissions(config)
  const drives = BUSES.flatMap((bus) =>
    numberedKeys(current, bus).map((name) => readDrive(current, name, bus)),
  )

  const disks: SourceDisk[] = []
  for (const drive of drives) {
    const { image, name } = drive
    if (image.name === 'cdrom') {
      omissions.push(`${name}: the server's physical CD drive`)
    } else if (CLOUD_INIT_DRIVE.test(image.name)) {
      omissions.push(`${name}: the cloud-init drive; the guest keeps what it has already applied`)
    } else if (image.name !== 'none') {
      disks.push(drive)
    }
  }

  return {
    uuid: property('smbios1', 'uuid') ?? '',
    vcpus: Number(current.get('vcpus') ?? 0) || sockets * Number(current.get('cores') ?? 1),
    memoryBytes: Number(property('memory', 'current') ?? 512) * MIB,
    firmware: isUefi ? uefi : 'bios',
    uefiVariables: isUefi && efi.size > 0 ? imageOf(efi) : undefined,
    hasTpm: tpm.size > 0,
    tpmState: tpm.get('version') === 'v2.0' ? imageOf(tpm) : undefined,
    isWindows,
    lacksAhci: ['w2k', 'w2k3', 'wxp'].includes(current.get('ostype') ?? ''),
    isLinux: current.get('ostype') === 'l26',
    hasLocalClock: current.has('localtime') ? isOn(current.get('localtime')) : isWindows,
    isQ35: property('machine', 'type')?.includes('q35') ?? false,
    startsAtBoot: isOn(current.get('onboot')),
    disks,
    interfaces: numberedKeys(current, 'net').map((name) => readInterface(current, name)),
    otherBootDevices: otherBootDevices(current),
    bootRisks: current.has('args')
      ? ['args: the guest may depend on its extra QEMU arguments']
      : [],
    omissions,
    problems: problemsOf(current),
  }
}

function problemsOf(current: Options): string[] {
  const problems: string[] = []
  const arch = current.get('arch') ?? 'x86_64'
  if (arch !== 'x86_64') problems.push(`it is an ${arch} VM, and only x86 VMs can be imported`)

  if (current.has('vmstate')) {
    problems.push('it is hibernated; resume it, then shut it down')
  } else if (current.has('lock')) {
    problems.push(`Proxmox has locked it (${current.get('lock')}); wait for that task to end`)
  }

  return problems
}

/** For a volume ID, the storage's format replaces this one. */
function imageOf(drive: Options): ImageRef {
  return {
    name: drive.get('file') ?? drive.get('volume') ?? '',
    format: drive.get('format') ?? 'raw',
  }
}

function readDrive(current: Options, name: string, bus: string): SourceDisk {
  const drive = parseProperties(current.get(name), 'file')
  const isCd = drive.get('media') === 'cdrom'
  const position = bootPosition(current, name, isCd)
  const controller = current.get('scsihw') ?? 'lsi'
  return {
    name,
    bus,
    controller: bus === 'scsi' && !controller.startsWith('virtio') ? controller : undefined,
    sectorSizeBytes: isCd ? 512 : sectorSizeOf(current, name, bus),
    isCd,
    isReadOnly: isCd || isOn(drive.get('ro')),
    bootOrder: position < 0 ? Number.POSITIVE_INFINITY : position,
    image: imageOf(drive),
  }
}

/** Proxmox has no option for it, so it is set in `args`: for one drive, or for all of its kind. */
function sectorSizeOf(current: Options, name: string, bus: string): number {
  const find = (device: string): RegExpExecArray | null =>
    new RegExp(`\\b${device}\\.logical_block_size=(\\d+)(k?)`, 'i').exec(current.get('args') ?? '')

  const driver = bus === 'virtio' ? 'virtio-blk-(?:pci|device)' : `${bus}-hd`
  const [, size = 512, unit] = find(`device\\.${name}`) ?? find(driver) ?? []

  return Number(size) * (unit ? 1024 : 1)
}

function otherBootDevices(current: Options): OtherBootDevice[] {
  if (/(^|\s)--?kernel\s/.test(current.get('args') ?? '')) {
    return [{ description: 'a kernel on the server', bootOrder: -1, isNetwork: false }]
  }

  const boot = parseProperties(current.get('boot'), 'legacy')
  if (boot.has('legacy')) {
    const isFirst = /^[^c]*n/.test(boot.get('legacy')!)
    const bootOrder = boot.get('legacy')!.indexOf('n')
    return isFirst ? [{ description: 'the network', bootOrder, isNetwork: true }] : []
  }

  return (boot.get('order') ?? '').split(/[; ]+/).flatMap((name, bootOrder) => {
    if (!/^(hostpci|net|usb)\d+$/.test(name) || !current.has(name)) return []

    const isNetwork = name.startsWith('net')
    const description = isNetwork ? 'the network' : `the passed-through device ${name}`
    return { description, bootOrder, isNetwork }
  })
}

/** The legacy form has letters: "c" for the `bootdisk`, and "d" for all CD drives. */
function bootPosition(current: Options, name: string, isCd: boolean): number {
  const boot = parseProperties(current.get('boot'), 'legacy')
  const order = boot.get('order')
  if (order && !boot.has('legacy')) return order.split(/[; ]+/).indexOf(name)

  const letters = boot.get('legacy') ?? 'cdn'
  if (isCd) return letters.indexOf('d')
  return current.get('bootdisk') === name ? letters.indexOf('c') : -1
}

function readInterface(current: Options, name: string): SourceInterface {
  const net = parseProperties(current.get(name), 'model')
  // Proxmox writes "virtio=MAC" for "model=virtio,macaddr=MAC".
  const [macKey = '', macAddress = ''] = [...net].find(([, value]) => MAC.test(value)) ?? []
  const addresses = parseProperties(current.get(name.replace('net', 'ipconfig')), 'ip')
  return {
    name,
    bridge: net.get('bridge') ?? 'user',
    vlan: Number(net.get('tag')) || undefined,
    macAddress: macAddress.toLowerCase(),
    model: net.get('model') ?? macKey,
    isConnected: !isOn(net.get('link_down')),
    ipAddresses: ['ip', 'ip6']
      .map((key) => addresses.get(key)?.split('/')[0] ?? '')
      .filter((address) => isIP(address) !== 0),
    limitBitsPerSecond: Math.round(Number(net.get('rate')) * MIB * 8) || undefined,
  }
}
