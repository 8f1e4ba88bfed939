/** Connects to the source, finds out what kind of server it is, and which VMs to import. */
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { usageError } from '../../../../errors/index.ts'
import { connectHost, parseSshAddress } from '../../../../servers/index.ts'
import type { Session } from '../../../../verb/index.ts'
import type { ImportFlags } from '../spec.ts'
import { libvirtServer } from './libvirt.ts'
import { proxmoxServer } from './proxmox.ts'
import { runRemote } from './remote.ts'
import { openRemoteDisk, readRemoteFirmware } from './remote-disk.ts'
import type { ListedVm, QemuServer, SourceServer } from './source.ts'
import { connectVsphere } from './vsphere/index.ts'

const TOOLS = ['qemu-img', 'qm', 'virsh']
/** Leaves room for the suffixes of its volumes. */
const MAX_NAME_LENGTH = 54

/** The connection lasts until `cleanup` is disposed. */
export async function connectSource(
  session: Session,
  flags: ImportFlags,
  cleanup: AsyncDisposableStack,
): Promise<SourceServer> {
  if (flags.from.startsWith('vsphere://')) return connectVsphere(session, flags, cleanup)

  const login = await connectHost(session, parseSshAddress(flags.from), flags)
  const host = cleanup.adopt(login, (one) => one.close())
  const { locate, ...server } = await detectServer(host)

  return {
    ...server,
    open: async (_, image, { cleanup: stack, isWarm }) =>
      openRemoteDisk(host, await locate(image, stack), { ...image, isWarm }),
    readFirmware: async (image, { cleanup: stack, isWarm }) =>
      readRemoteFirmware(host, await locate(image, stack), isWarm),
  }
}

/** FAILED_PRECONDITION unless the host runs Proxmox or libvirt. */
async function detectServer(host: RemoteHost): Promise<QemuServer> {
  const script = 'for tool; do ! command -v "$tool" >/dev/null || echo "$tool"; done'
  const output = await runRemote(host, { action: 'run commands as root', script, args: TOOLS })
  const found = output.split('\n').slice(0, -1)
  if (found.some((line) => !TOOLS.includes(line))) {
    refuse('prints text at login', 'make its shell startup files silent when there is no terminal')
  }

  if (!found.includes('qm') && !found.includes('virsh')) {
    refuse('has neither qm nor virsh', '--from must name the Proxmox or libvirt host, not a guest')
  }

  if (!found.includes('qemu-img')) refuse('has no qemu-img', 'install qemu-utils there')
  return found.includes('qm') ? proxmoxServer(host) : libvirtServer(host)
}

function refuse(problem: string, advice: string): never {
  throw new KeelsonError('FAILED_PRECONDITION', `the source ${problem}`, { details: [advice] })
}

/** The Keelson name of a source VM. Namesakes get their ID as a suffix. */
export function importedName(vm: ListedVm, all: readonly ListedVm[]): string {
  const name = dnsLabel(vm.name)
  if (name && all.every((other) => other === vm || dnsLabel(other.name) !== name)) return name
  return dnsLabel(`${name.slice(0, MAX_NAME_LENGTH - 10) || 'vm'}-${vm.id.slice(0, 9)}`)
}

function dnsLabel(text: string): string {
  const words = text.toLowerCase().replace(/[^a-z\d]+/g, '-')
  return words.slice(0, MAX_NAME_LENGTH).replace(/^-|-$/g, '')
}

/** The VM with this ID or name, or that would be imported under this name. */
export function findListedVm(all: readonly ListedVm[], wanted: string): ListedVm {
  const describe = (vms: readonly ListedVm[]): string =>
    vms.map(({ id, name }) => `${name} (${id})`).join(', ')

  const matches = [
    all.filter(({ id }) => id === wanted),
    all.filter(({ name }) => name === wanted),
    all.filter((vm) => importedName(vm, all) === wanted),
  ].find(({ length }) => length > 0)
  if (!matches) {
    throw new KeelsonError('NOT_FOUND', `the source has no VM "${wanted}"`, {
      details: [`choose one with --source: ${describe(all)}`],
    })
  }

  if (matches.length > 1) {
    throw usageError(
      `the source has several VMs named "${wanted}"`,
      `give an ID with --source: ${describe(matches)}`,
    )
  }

  return matches[0]!
}
