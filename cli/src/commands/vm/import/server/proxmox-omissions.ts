/**
 * Lists the settings of a Proxmox VM that an import does not keep. An unknown option is listed too,
 * but without its value, which could be a secret.
 */
import { type ProxmoxConfig, parseProperties } from './proxmox-config.ts'

const wordsOf = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/))

/** Options that are imported or reported elsewhere, or that every Keelson VM has anyway. */
const HANDLED = wordsOf(`
  agent arch bios boot bootdisk cores efidisk0 hotplug localtime lock machine memory meta name
  onboot ostype parent rng0 runningcpu runningmachine scsihw smbios1 smp snaptime sockets tablet
  tpmstate0 vcpus vmgenid vmstate`)

const CLOUD_INIT = /^(ci[a-z]+|ipconfig\d+|nameserver|searchdomain|sshkeys)$/
const DEFAULTS = wordsOf(`
  acpi=1 balloon=0 cpulimit=0 kvm=1 numa=0 protection=0 serial0=socket template=0 vga=serial0
  vga=std`)

/** The same for the properties of drives and interfaces, with those that only tune the host. */
const HANDLED_PROPERTIES = wordsOf(`
  aio backup bridge cache detect_zeroes discard file format iothread link_down macaddr media model
  queues rate replicate ro size tag volume`)

const MEANINGS: ReadonlyMap<string, string> = new Map([
  ['affinity', 'CPU pinning'],
  ['args', 'extra QEMU arguments'],
  ['audio', 'the sound card'],
  ['balloon', 'automatic ballooning'],
  ['cpu', "the CPU type and flags; the VM gets the cluster's default model"],
  ['description', 'the notes'],
  ['hostpci', 'PCI passthrough'],
  ['numa', 'the NUMA topology'],
  ['protection', 'deletion protection; turn it on with "keelson vm protection enable"'],
  ['startup', 'the start order'],
  ['template', 'the template flag; it becomes an ordinary VM'],
  ['unused', 'a detached disk, whose data is not copied'],
  ['usb', 'USB passthrough'],
  ['vga', 'the display type; the VM gets standard VGA with VNC'],
  ['virtiofs', 'a shared directory, whose files are not copied'],
])

/** One line for each. */
export function proxmoxOmissions({ current, pending, snapshots }: ProxmoxConfig): string[] {
  const lines = [...current].flatMap(([key, value]) => omissionOf(key, value) ?? [])
  if (snapshots.length > 0) {
    lines.push(`snapshots: ${snapshots.join(', ')}; only the current state is copied`)
  }

  const changes = [...pending].map(([key, value]) => (key === 'delete' ? `delete ${value}` : key))
  if (changes.length > 0) lines.push(`pending changes: ${changes.join(', ')}`)
  if (/^(order=|legacy=)?n/.test(current.get('boot') ?? '')) lines.push('boot: network boot')
  if (Number(current.get('sockets')) > 1) lines.push('sockets: the CPU topology')
  if (current.get('machine')?.includes('viommu=')) lines.push('machine: the virtual IOMMU')
  return lines
}

function omissionOf(key: string, value: string): string | undefined {
  if (HANDLED.has(key) || CLOUD_INIT.test(key) || DEFAULTS.has(`${key}=${value}`)) return undefined

  if (!/^(ide|net|sata|scsi|virtio)\d+$/.test(key)) {
    return `${key}: ${MEANINGS.get(key.replace(/\d+$/, '')) ?? 'this option'}`
  }

  const dropped = [...parseProperties(value, 'file')]
    .filter(([name, text]) => !HANDLED_PROPERTIES.has(name) && !/^(0|(\w\w:){5}\w\w)$/.test(text))
    .map(([name, text]) => (name === 'firewall' ? 'firewall rules' : `${name}=${text}`))

  return dropped.length > 0 ? `${key}: ${dropped.join(', ')}` : undefined
}
