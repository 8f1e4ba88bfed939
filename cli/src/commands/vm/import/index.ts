/** `keelson vm import`: creates a VM from an OVA. */
import { argument, defineVerb } from '../../../verb/index.ts'
import { importFlags } from './spec.ts'

/** `vm import`. */
export const importOva = defineVerb({
  name: 'import',
  summary: 'import a VM from an OVA file',
  description:
    'Creates a stopped VM with the CPUs, memory, firmware, disks, CDs and boot order of the ' +
    'OVA, and warns of what it leaves out. The disks are ' +
    'uploaded as temporary images, which are deleted afterward. Give one --network for each ' +
    'interface. Repeat the command to resume an interrupted import.',
  args: { name: argument('name of the new VM') },
  flags: importFlags,
  examples: [
    'vm import erp --from erp.ova --network lan --start',
    'vm import web --from cloud.ova --ssh-key ~/.ssh/id_ed25519.pub --boot-disk scsi0:1',
    'vm import legacy --from legacy.ova --disk-bus sata --nic-model e1000e --network lan',
    'vm import erp --from erp.ova --class replicated --tenant shop --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    // Loaded on demand, to keep the XML parser out of the start of other commands.
    const { runImport } = await import('./run.ts')
    await runImport(session, name, flags)
  },
})
