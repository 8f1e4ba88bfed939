/** `keelson vm explain` and `volume explain`: explain why a node was chosen or rejected. */
import {
  ExplainVirtualMachineResponse,
  ExplainVolumeResponse,
  PlacementServiceService,
} from '@keelson/shared/api'
import { argument, defineVerb, text, toggle, wholeNumber } from '../../verb/index.ts'
import { FLAVOR_HELP, isFlavor, parseVmDemand, parseVolumeDemand } from './flavor.ts'
import { explanationView } from './report-view.ts'

const flags = {
  whyNot: text('node', 'explain this node in detail', { complete: 'node' }),
  at: wholeNumber('revision', 'explain at this store revision (default: the latest)', [
    1,
    Number.MAX_SAFE_INTEGER,
  ]),
  full: toggle('show the result for every candidate, not only the closest ones'),
} as const

export const explainVolume = defineVerb({
  name: 'explain',
  summary: 'explain the placement of an existing or planned volume',
  description:
    'An existing volume is evaluated on its current nodes, as if it had been placed last. ' +
    FLAVOR_HELP,
  args: { subject: argument('name of a volume, or a flavor such as 100GiB,r3', 'volume') },
  flags,
  examples: [
    'volume explain data',
    'volume explain 100GiB,r3,class=fast',
    'volume explain data --why-not n4',
  ],
  async run({ args: { subject }, flags: { at, full, whyNot }, session }) {
    const client = await session.client()
    const response = await client.call(PlacementServiceService.explainVolume, {
      subject: isFlavor(subject)
        ? { $case: 'demand', value: parseVolumeDemand(subject) }
        : { $case: 'name', value: subject },
      whyNotNode: whyNot ?? '',
      resourceVersion: BigInt(at ?? 0),
      full,
    })

    const title = isFlavor(subject) ? subject : undefined
    const json = ExplainVolumeResponse.toJSON(response)
    await session.print(explanationView(response, json, { title, full }))
  },
})

export const explainVm = defineVerb({
  name: 'explain',
  summary: 'explain the placement of an existing or planned VM',
  description:
    'An existing VM is evaluated on its current node, as if it had been placed last. ' +
    FLAVOR_HELP,
  args: { subject: argument('name of a VM, or a flavor such as 4cpu,16GiB,100GiB,r2', 'vm') },
  flags,
  examples: ['vm explain web', 'vm explain 4cpu,16GiB,100GiB,r2', 'vm explain web --why-not n4'],
  async run({ args: { subject }, flags: { at, full, whyNot }, session }) {
    const client = await session.client()
    const response = await client.call(PlacementServiceService.explainVirtualMachine, {
      subject: isFlavor(subject)
        ? { $case: 'demand', value: parseVmDemand(subject) }
        : { $case: 'name', value: subject },
      whyNotNode: whyNot ?? '',
      resourceVersion: BigInt(at ?? 0),
      full,
    })

    const title = isFlavor(subject) ? subject : undefined
    const json = ExplainVirtualMachineResponse.toJSON(response)
    await session.print(explanationView(response, json, { title, full }))
  },
})
