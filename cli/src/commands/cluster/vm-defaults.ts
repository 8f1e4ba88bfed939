/** `keelson cluster vm-defaults`: show the defaults for new VMs. */
import { GetVmDefaultsResponse, VirtualMachineServiceService } from '@keelson/shared/api'
import { describe, size, type View, yesNo } from '../../output/index.ts'
import { defineVerb, type VerbGroup } from '../../verb/index.ts'

const show = defineVerb({
  name: 'show',
  summary: 'show the defaults for new VMs',
  description: 'Change them with cluster settings set, and with ssh-key create.',
  examples: ['cluster vm-defaults show', 'cluster vm-defaults show -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(VirtualMachineServiceService.getVmDefaults, {})
    await session.print(defaultsView(response))
  },
})

function defaultsView(response: GetVmDefaultsResponse): View {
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

      return to.text()
    },
  }
}

export const vmDefaults: VerbGroup = {
  name: 'vm-defaults',
  summary: 'show the defaults for new VMs',
  verbs: [show],
}
