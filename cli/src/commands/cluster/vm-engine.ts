/** `keelson cluster vm-engine`: show or set whether libvirt or KubeVirt runs new VMs. */
import { GetVmEngineResponse, VirtualMachineServiceService } from '@keelson/shared/api'
import { describe, type View } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, type VerbGroup } from '../../verb/index.ts'

const show = defineVerb({
  name: 'show',
  summary: 'show which engine runs new VMs',
  examples: ['cluster vm-engine show', 'cluster vm-engine show -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(VirtualMachineServiceService.getVmEngine, {
      virtualMachine: '',
    })

    await session.print(engineView(response, false))
  },
})

const set = defineVerb({
  name: 'set',
  hidden: true,
  summary: 'choose the engine for new VMs',
  description:
    'With "auto", the default, KubeVirt runs new VMs if the Kubernetes layer reports it ' +
    'installed, and libvirt otherwise. Existing VMs keep their engine.',
  args: { engine: argument('auto, libvirt or kubevirt', ['auto', 'libvirt', 'kubevirt']) },
  flags: mutationFlags,
  examples: ['cluster vm-engine set libvirt', 'cluster vm-engine set auto --dry-run'],
  async run({ args, flags: { dryRun }, session }) {
    const client = await session.client()
    const response = await client.call(VirtualMachineServiceService.setVmEngine, {
      setting: args.engine,
      dryRun,
    })

    await session.print(engineView(response, dryRun))
  },
})

function engineView(response: GetVmEngineResponse, dryRun: boolean): View {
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

      if (dryRun) to.line('Dry run: nothing was changed.')
      return to.text()
    },
  }
}

export const vmEngine: VerbGroup = {
  name: 'vm-engine',
  summary: 'show whether libvirt or KubeVirt runs new VMs',
  verbs: [show, set],
}
