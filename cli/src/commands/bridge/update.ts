import { BridgeServiceService, UpdateBridgeResponse } from '@keelson/shared/api'
import { parseOnHost } from '../../noun/index.ts'
import { outcomeView, present, rowView, subjectOf } from '../../resource/index.ts'
import { argument, defineVerb, mutating, text, waiting } from '../../verb/index.ts'
import { bridgeKind } from './kind.ts'
import { changedSpec, specFlags, trialNote } from './spec.ts'
import { waitForBridge } from './wait.ts'

/** `bridge update`. */
export const update = defineVerb({
  name: 'update',
  summary: "change a bridge's ports, bonds and settings",
  description:
    'Omitted settings are unchanged. --port replaces all ports and --bond all bonds; an ' +
    'interface that they name leaves its current port or bond. Fails if the bridge was ' +
    'modified concurrently.',
  args: { name: argument('name of the bridge', 'bridge') },
  flags: {
    node: text('name', 'node of the bridge, if the name exists on several nodes', {
      complete: 'node',
    }),
    ...specFlags,
    ...mutating,
    ...waiting,
  },
  examples: [
    'bridge update n1/br-vms --port eth1,eth3:100',
    'bridge update n1/br-vms --bond bond0=eth1,eth2 --bond-mode balance-slb',
    'bridge update n1/br-vms --lacp active --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const before = await client.call(BridgeServiceService.getBridge, parseOnHost(name, flags.node))
    const { meta, spec } = present(before.bridge, `bridge "${name}"`)
    const response = await client.call(BridgeServiceService.updateBridge, {
      name: meta?.name ?? '',
      dryRun: flags.dryRun,
      spec: changedSpec(present(spec, 'spec'), flags),
      expectedResourceVersion: meta?.resourceVersion ?? 0n,
    })
    const changed = present(response.bridge, `bridge "${name}"`)
    if (flags.dryRun) {
      if (changed.spec?.trial) session.progress.note(trialNote(changed.spec))
      const json = UpdateBridgeResponse.toJSON(response)
      return session.print(outcomeView(subjectOf(bridgeKind, changed), 'would be changed', json))
    }
    const bridge = flags.wait ? await waitForBridge(session, changed, 'ready') : changed
    await session.print(rowView(bridgeKind, bridge, UpdateBridgeResponse.toJSON({ bridge })))
  },
})
