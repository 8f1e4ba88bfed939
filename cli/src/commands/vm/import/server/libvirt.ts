/** A libvirt host as the source of an import. */
import type { RemoteHost } from '@keelson/shared/exec'
import { readLibvirtVm } from './libvirt-vm.ts'
import { runRemote } from './remote.ts'
import type { QemuServer } from './source.ts'

const VIRSH = 'virsh --quiet --readonly --connect qemu:///system'

/** Older versions cannot list names and UUIDs together. */
const LIST = `uuids=$(${VIRSH} list --all --uuid)
  for uuid in $uuids; do printf '%s ' "$uuid"; ${VIRSH} domname "$uuid"; done`

/** Uses a read-only connection to the system instance. */
export function libvirtServer(host: RemoteHost): QemuServer {
  const virsh = (...args: string[]): Promise<string> =>
    runRemote(host, { action: `run virsh ${args[0]}`, script: `${VIRSH} "$@"`, args })

  return {
    async list() {
      const lines = await runRemote(host, { action: 'list the VMs', script: LIST })
      return Array.from(lines.matchAll(/^(\S+) (.+)$/gm), ([, id = '', name = '']) => ({
        id,
        name,
      }))
    },
    async describe(id) {
      const vm = readLibvirtVm(await virsh('dumpxml', '--inactive', id))
      const snapshots = (await virsh('snapshot-list', '--name', id)).split('\n').filter(Boolean)
      const omissions = [...vm.omissions]
      if (snapshots.length > 0) {
        omissions.push(`snapshots: ${snapshots.join(', ')}; only the current state is copied`)
      }

      const startsAtBoot = /^Autostart: +enable/m.test(await virsh('dominfo', id))
      return { ...vm, omissions, startsAtBoot }
    },
    async whyNotStopped(id) {
      const info = await virsh('dominfo', id)
      const state = /^State: +(.*)/m.exec(info)?.[1] ?? 'in an unknown state'
      if (state !== 'shut off') {
        return `it is ${state}; shut it down on the source: virsh shutdown ${id}`
      }

      if (/^Managed save: +yes/m.test(info)) {
        return 'it has a saved memory state; start it on the source, then shut it down'
      }

      return undefined
    },
    async locate({ format, name, pool }) {
      if (pool === undefined) return { path: name, format }

      const path = await virsh('vol-path', `--pool=${pool}`, `--vol=${name}`)
      return { path: path.replace(/\n+$/, ''), format }
    },
  }
}
