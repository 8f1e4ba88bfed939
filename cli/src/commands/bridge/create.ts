/** `keelson bridge create`: create an Open vSwitch bridge on a node. */
import { BridgeServiceService, CreateBridgeResponse } from '@keelson/shared/api'
import { outcomeView, requireResponseField, rowView, subjectOf } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  labels,
  mutationFlags,
  required,
  text,
  waitFlags,
} from '../../verb/index.ts'
import { bridgeKind } from './kind.ts'
import { changedSpec, newSpec, specFlags, trialNote } from './spec.ts'
import { waitForBridge } from './wait.ts'

/** `bridge create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create an Open vSwitch bridge on a node',
  args: { name: argument('name of the bridge, at most 15 characters') },
  flags: {
    node: required(text('name', 'node to create the bridge on', { complete: 'node' })),
    ...specFlags,
    label: labels('labels of the bridge; may be repeated'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'bridge create br-vms --node n1 --port eth1',
    'bridge create br-vms --node n1 --bond bond0=eth1,eth2 --bond-mode balance-tcp',
    'bridge create br-vms --node n1 --port eth0 --trial',
    'bridge create br-test --node n1 --datapath userspace --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const { dryRun, label, node } = flags
    const client = await session.client()
    const response = await client.call(BridgeServiceService.createBridge, {
      name,
      dryRun,
      labels: { ...label },
      spec: changedSpec(newSpec(node), flags),
    })

    const created = requireResponseField(response.bridge, `bridge "${name}"`)
    if (dryRun) {
      if (created.spec?.trial) session.progress.note(trialNote(created.spec))

      const json = CreateBridgeResponse.toJSON(response)
      return session.print(outcomeView(subjectOf(bridgeKind, created), 'would be created', json))
    }

    const bridge = flags.wait ? await waitForBridge(session, created, 'ready') : created
    await session.print(rowView(bridgeKind, bridge, CreateBridgeResponse.toJSON({ bridge })))
  },
})
