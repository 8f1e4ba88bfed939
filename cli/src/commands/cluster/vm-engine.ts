/** `keelson cluster vm-engine`: show whether libvirt or KubeVirt runs new VMs. */
import { GetVmEngineResponse, VirtualMachineServiceService } from '@keelson/shared/api'
import { describe, type View } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { defineVerb, type VerbGroup } from '../../verb/index.ts'

const show = defineVerb({
  name: 'show',
  summary: 'show which engine runs new VMs',
  examples: ['cluster vm-engine show', 'cluster vm-engine show -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(VirtualMachineServiceService.getVmEngine, {
      virtualMachine: '',
    })

    await session.print(engineView(response))
  },
})

function engineView(response: GetVmEngineResponse): View {
  const { engine, kubevirtInstalled, setting } = requireResponseField(response.status, 'VM engine')
  return {
    json: GetVmEngineResponse.toJSON(response),
    names: ['cluster/vm-engine'],
    human({ paint }) {
      const to = describe(paint)
      to.fields([
        ['Setting', setting],
        ['KubeVirt', kubevirtInstalled ? 'installed' : 'not installed'],
        ['New VMs run on', engine],
      ])

      if (engine === 'KubeVirt' && !kubevirtInstalled) {
        to.line('New VMs will not start until KubeVirt and the Kubernetes layer are installed.')
      }

      return to.text()
    },
  }
}

export const vmEngine: VerbGroup = {
  name: 'vm-engine',
  summary: 'show whether libvirt or KubeVirt runs new VMs',
  verbs: [show],
}
