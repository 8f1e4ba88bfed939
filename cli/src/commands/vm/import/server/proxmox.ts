/** A Proxmox VE node as the source of an import. */
import type { RemoteHost } from '@keelson/shared/exec'
import { readProxmoxVm } from './proxmox-vm.ts'
import { runRemote } from './remote.ts'
import type { QemuServer } from './source.ts'

/**
 * The logical volumes of a stopped VM can be inactive, and `pvesm` has no command to activate them.
 * The result is the last line, because storage plugins print messages.
 */
const LOCATE = `perl -MPVE::Storage -e '
  my ($config, $volume) = (PVE::Storage::config(), $ARGV[0]);
  my $path = PVE::Storage::path($config, $volume);
  my $format = (PVE::Storage::parse_volname($config, $volume))[6] // "raw";
  my $inactive = $path =~ m{^/} && !-e $path ? 1 : 0;
  PVE::Storage::activate_volumes($config, [$volume]) if $inactive;
  print "\\n$inactive $format $path"' -- "$1"`

const DEACTIVATE = `perl -MPVE::Storage -e '
  PVE::Storage::deactivate_volumes(PVE::Storage::config(), [$ARGV[0]])' -- "$1"`

/** Sees the VMs of this node, not those of the rest of its cluster. */
export function proxmoxServer(host: RemoteHost): QemuServer {
  const run = (action: string, script: string, ...args: string[]): Promise<string> =>
    runRemote(host, { action, script, args })

  return {
    async list() {
      const table = await run('list the VMs', 'qm list')
      // A VM without a name is listed as "VM 100".
      const rows = table.matchAll(/^ *(\d+) (VM \d+|\S+)/gm)
      return Array.from(rows, ([, id = '', name = '']) => ({ id, name }))
    },
    async describe(id) {
      return readProxmoxVm(await run(`read VM ${id}`, 'cat "/etc/pve/qemu-server/$1.conf"', id))
    },
    async whyNotStopped(id) {
      const output = await run(`get the status of VM ${id}`, 'qm status "$1"', id)
      const status = /^status: (.*)/m.exec(output)?.[1] ?? 'in an unknown state'
      if (status === 'stopped') return undefined
      return `it is ${status}; shut it down on the source: qm shutdown ${id}`
    },
    async locate({ format, name }, cleanup) {
      if (name.startsWith('/')) return { path: name, format }

      const output = await run(`find volume ${name}`, LOCATE, name)
      const [, activated, stored = '', path = ''] = /\n([01]) (\S+) (.*)$/.exec(output) ?? []
      if (activated === '1') {
        cleanup.defer(async () => {
          // A volume that stays active does no harm, and this must not hide another error.
          await run(`deactivate ${name}`, DEACTIVATE, name).catch(() => undefined)
        })
      }

      return { path, format: stored }
    },
  }
}
