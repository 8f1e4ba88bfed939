/** `keelson network update`: change a network's subnets, DHCP options, routing or sharing. */
import { NetworkServiceService, UpdateNetworkResponse } from '@keelson/shared/api'
import { updateIfSameSpec } from '../../noun/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags } from '../../verb/index.ts'
import { networkKind } from './kind.ts'
import { readBgpPassword } from './routing.ts'
import { changedSpec, specFlags, updateToggleFlags } from './spec.ts'

/** `network update`. */
export const update = defineVerb({
  name: 'update',
  summary: "change a network's subnets, DHCP options, routing or sharing",
  description:
    'Omitted settings are unchanged; a list is replaced as a whole. --subnet replaces the ' +
    'subnet of the same IP family. Fails if a VM would lose its address or the network was ' +
    'modified concurrently. VMs get the change when they renew their DHCP lease.',
  args: { name: argument('name of the network', 'network') },
  flags: { ...specFlags, ...updateToggleFlags, ...mutationFlags },
  examples: [
    'network update lan --subnet 10.1.0.0/16',
    'network update lan --dns 10.1.0.2,10.1.0.3 --domain shop.example',
    'network update lan --share --dry-run',
    'network update public --routed-range 198.51.100.0/24 --bgp-asn 64512 --bgp-peer 192.0.2.1=64500',
  ],
  async run({ args: { name }, flags, session }) {
    const bgpPassword = await readBgpPassword(flags)
    const client = await session.client()
    const { getNetwork, setNetworkSecrets, updateNetwork } = NetworkServiceService
    const read = async () =>
      requireResponseField((await client.call(getNetwork, { name })).network, `network "${name}"`)

    const before = await read()
    const spec = changedSpec(requireResponseField(before.spec, 'spec'), flags)
    const request = { name, spec, setLabels: {}, removeLabels: [], dryRun: flags.dryRun }

    // A password that would be refused must not leave the other changes half applied.
    if (bgpPassword !== undefined) {
      await client.call(setNetworkSecrets, { name, bgpPassword, dryRun: true })
    }

    const response = await updateIfSameSpec(before, read, (expectedResourceVersion) =>
      client.call(updateNetwork, { ...request, expectedResourceVersion }),
    )
    if (bgpPassword !== undefined && !flags.dryRun) {
      response.network = (
        await client.call(setNetworkSecrets, { name, bgpPassword, dryRun: false })
      ).network
    }

    const json = UpdateNetworkResponse.toJSON(response)
    if (flags.dryRun) return session.print(outcomeView(`network/${name}`, 'would be changed', json))

    await session.print(rowView(networkKind, response.network, json))
  },
})
