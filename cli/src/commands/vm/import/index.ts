/** `keelson vm import`: creates VMs from an OVA, or from vSphere, Proxmox or libvirt. */
import { usageError } from '../../../errors/index.ts'
import { defineVerb, optionalArgument, refuseFlags } from '../../../verb/index.ts'
import { type ImportFlags, importFlags } from './spec.ts'

type FlagNames = readonly (keyof ImportFlags)[]

const SERVER_FLAGS: FlagNames = [
  'source',
  'all',
  'mapNetwork',
  'skipDisk',
  'resetTpm',
  'waitForShutdown',
  'linkSpeed',
]

const SSH_FLAGS: FlagNames = ['identityFile', 'hostKey', 'warm']
const VSPHERE_FLAGS: FlagNames = ['passwordFile', 'fingerprint', 'readTwice']
const OVA_FLAGS: FlagNames = ['deploymentOption', 'maxDiskSize']
const SINGLE_VM_FLAGS: FlagNames = ['source', 'network', 'bootDisk', 'skipDisk']

export const importVms = defineVerb({
  name: 'import',
  summary: 'import VMs from vSphere, Proxmox, libvirt or an OVA file',
  printsCsv: true,
  description:
    'Creates a stopped VM with the CPUs, memory, firmware, disks, CDs and boot order of the ' +
    'source, and lists what it leaves out. A VM that cannot boot is refused. ' +
    'A VM on a server is only read, and must be shut down before its import can end. It keeps ' +
    'its SMBIOS UUID and MAC addresses. A dry run of --all places the VMs together. For an ' +
    'OVA, give one --network for each interface. Repeat the command to resume an interrupted import.',
  args: { name: optionalArgument('name of the new VM; omit it with --all') },
  flags: importFlags,
  examples: [
    'vm import --all --from ssh://root@pve1 --map-network vmbr0=lan --dry-run',
    'vm import web --from ssh://root@pve1 --source 100 --map-network vmbr0.20=dmz --start',
    'vm import db --from ssh://root@kvm1 --network lan=10.1.0.7 --class replicated',
    'vm import web --from ssh://root@pve1 --map-network vmbr0=lan --warm',
    'vm import --all --from vsphere://reader@vcenter --password-file pw --dry-run -o csv',
    "vm import erp --from vsphere://reader@vcenter --password-file pw --map-network 'VM Network=lan'",
    'vm import erp --from erp.ova --network lan --start',
    'vm import web --from cloud.ova --ssh-key ~/.ssh/id_ed25519.pub --boot-disk scsi0:1',
    'vm import legacy --from legacy.ova --disk-bus sata --nic-model e1000e --network lan',
    'vm import erp --from erp.ova --class replicated --tenant shop --dry-run',
  ],
  // Both readers are loaded on demand, to keep the XML parser out of the start of other commands.
  async run({ args: { name }, flags, session }) {
    if (flags.all === (name !== undefined)) {
      throw usageError('give either the name of the new VM, or --all')
    }

    const isSsh = flags.from.startsWith('ssh://')
    const isVsphere = flags.from.startsWith('vsphere://')
    if (!isSsh) {
      refuseFlags(
        flags,
        SSH_FLAGS,
        'needs a server such as --from ssh://root@pve1, with Proxmox or libvirt',
      )
    }

    if (!isVsphere) refuseFlags(flags, VSPHERE_FLAGS, 'needs --from vsphere://USER@HOST')

    if (flags.warm && !flags.waitForShutdown) {
      refuseFlags(
        flags,
        ['start'],
        'needs the cutover; leave out --warm, or add --wait-for-shutdown',
      )
    }

    if (isSsh || isVsphere) {
      refuseFlags(flags, OVA_FLAGS, 'applies only to an OVA')
      if (flags.all) refuseFlags(flags, SINGLE_VM_FLAGS, 'cannot be combined with --all')

      const { importFromServer } = await import('./server/index.ts')
      return importFromServer(session, name, flags)
    }

    refuseFlags(flags, SERVER_FLAGS, 'needs a server, such as --from ssh://root@pve1')
    if (session.format === 'csv') throw usageError('-o csv needs a server as the source')

    const { runImport } = await import('./run.ts')
    await runImport(session, name!, flags)
  },
})
