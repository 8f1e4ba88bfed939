/** `keelson bridge update`: change a bridge's ports, bonds and settings. */
import { BridgeServiceService, UpdateBridgeResponse } from '@keelson/shared/api'
import { parseNodeScopedName, updateIfSameSpec } from '../../noun/index.ts'
import { outcomeView, requireResponseField, rowView, subjectOf } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, text, waitFlags } from '../../verb/index.ts'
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
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'bridge update n1/br-vms --port eth1,eth3:100',
    'bridge update n1/br-vms --bond bond0=eth1,eth2 --bond-mode balance-slb',
    'bridge update n1/br-vms --lacp active --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const { getBridge, updateBridge } = BridgeServiceService
    const address = parseNodeScopedName(name, flags.node)
    const read = async () =>
      requireResponseField((await client.call(getBridge, address)).bridge, `bridge "${name}"`)

    const before = await read()
    const spec = changedSpec(requireResponseField(before.spec, 'spec'), flags)
    const request = { name: before.meta?.name ?? '', spec, dryRun: flags.dryRun }
    const response = await updateIfSameSpec(before, read, (expectedResourceVersion) =>
      client.call(updateBridge, { ...request, expectedResourceVersion }),
    )

    const changed = requireResponseField(response.bridge, `bridge "${name}"`)
    if (flags.dryRun) {
      if (changed.spec?.trial) session.progress.note(trialNote(changed.spec))

      const json = UpdateBridgeResponse.toJSON(response)
      return session.print(outcomeView(subjectOf(bridgeKind, changed), 'would be changed', json))
    }

    const bridge = flags.wait ? await waitForBridge(session, changed, 'ready') : changed
    await session.print(rowView(bridgeKind, bridge, UpdateBridgeResponse.toJSON({ bridge })))
  },
})
