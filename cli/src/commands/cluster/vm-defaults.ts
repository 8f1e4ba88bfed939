/** `keelson cluster vm-defaults`: show the defaults for new VMs, or set their CPU model. */
import { GetVmDefaultsResponse, VirtualMachineServiceService } from '@keelson/shared/api'
import { describe, size, type View, yesNo } from '../../output/index.ts'
import { defineVerb, mutationFlags, required, text, type VerbGroup } from '../../verb/index.ts'

const show = defineVerb({
  name: 'show',
  summary: 'show the defaults for new VMs',
  description: 'Change them with cluster settings set, and with ssh-key create.',
  examples: ['cluster vm-defaults show', 'cluster vm-defaults show -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(VirtualMachineServiceService.getVmDefaults, {})
    await session.print(defaultsView(response, false))
  },
})

const set = defineVerb({
  name: 'set',
  hidden: true,
  summary: 'change the defaults for new VMs',
  description:
    'With "baseline", a new VM gets the newest CPU model that all its eligible nodes support, ' +
    'so it can live-migrate between them. Existing VMs keep their model.',
  flags: {
    cpuModel: required(text('name', 'baseline, host-model, host-passthrough or a model name')),
    ...mutationFlags,
  },
  examples: [
    'cluster vm-defaults set --cpu-model baseline',
    'cluster vm-defaults set --cpu-model host-model --dry-run',
  ],
  async run({ flags: { cpuModel, dryRun }, session }) {
    const client = await session.client()
    const response = await client.call(VirtualMachineServiceService.setVmDefaults, {
      cpuModel,
      dryRun,
    })

    await session.print(defaultsView(response, dryRun))
  },
})

function defaultsView(response: GetVmDefaultsResponse, dryRun: boolean): View {
  return {
    json: GetVmDefaultsResponse.toJSON(response),
    names: ['cluster/vm-defaults'],
    human({ paint }) {
      const to = describe(paint)
      const { cpuModel, defaults } = response
      to.fields([
        ['CPU model', cpuModel],
        ...(defaults
          ? ([
              ['vCPUs', String(defaults.vcpus)],
              ['Memory', size(defaults.memoryBytes)],
              ['Disk size', defaults.diskBytes ? size(defaults.diskBytes) : 'that of the image'],
              ['Storage class', defaults.storageClass || 'none'],
              ['Network', defaults.network || 'none'],
              ['cloud-init', yesNo(defaults.cloudInit)],
              ['Saved SSH keys', String(defaults.sshKeys.length)],
            ] as const)
          : []),
      ])

      if (dryRun) to.line('Dry run: nothing was changed.')
      return to.text()
    },
  }
}

export const vmDefaults: VerbGroup = {
  name: 'vm-defaults',
  summary: 'show the defaults for new VMs',
  verbs: [show, set],
}
