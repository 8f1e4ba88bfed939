/** Lists the elements of a libvirt domain that an import does not keep, including unknown ones. */
import { findAll } from '@keelson/shared/xml'
import type { XmlElement } from '@rgrove/parse-xml'
import { has, textAt } from './libvirt-xml.ts'

/** Children that are imported or reported elsewhere, or that every Keelson VM has anyway. */
const HANDLED = {
  domain: `clock currentMemory devices features genid iothreads maxMemory memory metadata name
    on_crash on_poweroff on_reboot os pm resource seclabel uuid vcpu`,
  os: 'boot bootmenu cmdline firmware initrd loader nvram smbios type',
  features: 'acpi apic hyperv pae smm vmport',
  devices: `audio channel console controller disk emulator graphics input interface memballoon
    memory panic rng serial tpm video`,
  disk: 'address alias backingStore blockio boot driver readonly source target',
  interface: 'address alias driver link mac model source target virtualport vlan',
} as const

const MEANINGS: ReadonlyMap<string, string> = new Map([
  ['boot', 'network boot'],
  ['cpu', "the CPU model and topology; the VM gets the cluster's default model"],
  ['cputune', 'CPU pinning and limits'],
  ['filesystem', 'a shared directory, whose files are not copied'],
  ['filterref', 'firewall rules'],
  ['hostdev', 'device passthrough'],
  ['iotune', 'I/O limits'],
  ['kernel', 'direct kernel boot; the disk needs a boot loader'],
  ['redirdev', 'USB redirection'],
  ['shareable', 'sharing; the VM gets its own copy'],
])

/** One line for each. */
export function libvirtOmissions(domain: XmlElement): string[] {
  const lines = unhandled(domain, 'domain')
  for (const name of ['os', 'features', 'devices'] as const) {
    lines.push(...findAll(domain, name).flatMap((parent) => unhandled(parent, name)))
  }

  for (const disk of findAll(domain, 'devices/disk')) {
    const own = unhandled(disk, 'disk')
    const logical = textAt(disk, 'blockio@logical_block_size') ?? '512'
    if ((textAt(disk, 'blockio@physical_block_size') ?? logical) !== logical) {
      own.push(`the physical sector size; it becomes ${logical} bytes`)
    }

    if (disk.attributes.device === 'floppy') own.push('the floppy drive')
    if (disk.attributes.device === 'lun') own.push('SCSI passthrough; the VM gets a copy')

    lines.push(...own.map((line) => `${textAt(disk, 'target@dev')}: ${line}`))
  }

  for (const [index, nic] of findAll(domain, 'devices/interface').entries()) {
    const own = unhandled(nic, 'interface')
    if (textAt(nic, 'vlan@trunk') === 'yes') own.push('the VLAN trunk')

    lines.push(...own.map((line) => `net${index}: ${line}`))
  }

  lines.push(...findAll(domain, 'devices/*').flatMap((device) => changeOf(device) ?? []))
  if (textAt(domain, 'os/boot@dev') === 'network') lines.push('<boot>: network boot')

  const isBallooned = textAt(domain, 'currentMemory') !== textAt(domain, 'memory')
  if (has(domain, 'currentMemory') && isBallooned) {
    lines.push('<currentMemory>: ballooning; the VM gets its maximum memory')
  }

  return [...new Set(lines)]
}

function unhandled(parent: XmlElement, kind: keyof typeof HANDLED): string[] {
  const handled = HANDLED[kind].split(/\s+/)
  return findAll(parent, '*')
    .filter(({ name }) => !handled.includes(name))
    .map(({ name }) => (MEANINGS.has(name) ? `<${name}>: ${MEANINGS.get(name)}` : `<${name}>`))
}

/** For the devices of which a Keelson VM has one fixed kind. */
function changeOf(device: XmlElement): string | undefined {
  const { type } = device.attributes

  switch (device.name) {
    case 'graphics':
      return type === 'vnc' ? undefined : `<graphics>: ${type}; the VM gets VNC`
    case 'video':
      if (textAt(device, 'model@type') === 'vga') return undefined
      return `<video>: ${textAt(device, 'model@type')}; the VM gets standard VGA`
    case 'channel':
      if (textAt(device, 'target@name') === 'org.qemu.guest_agent.0') return undefined
      return `<channel>: ${textAt(device, 'target@name') ?? type}`
    case 'serial':
      if (type === 'pty' && textAt(device, 'target@port') === '0') return undefined
      return `<serial>: a ${type} port; the VM has one serial console`
    default:
      return undefined
  }
}
