/** Gives the uplink a routed IPv6 range, and the default network a prefix from it. */
import { NetworkServiceService, type NetworkSpec, UpdateNetworkRequest } from '@keelson/shared/api'
import type { Client } from '../../client/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { ipv6UplinkSubnet } from '../../servers/index.ts'

/** Changes only what is missing, so that a repeated setup keeps the administrator's changes. */
export async function enableIpv6(
  client: Client,
  names: { readonly external: string; readonly internal: string },
  { gateway, range }: { readonly gateway: string; readonly range: string },
): Promise<void> {
  await changeNetwork(client, names.external, (spec) => {
    if (spec.routedRanges.some((cidr) => cidr.includes(':'))) return undefined

    const hasSubnet = spec.subnets.some(({ cidr }) => cidr.includes(':'))
    const subnets = hasSubnet
      ? spec.subnets
      : [...spec.subnets, { ...ipv6UplinkSubnet(gateway), dhcp: undefined }]

    return { ...spec, subnets, routedRanges: [...spec.routedRanges, range] }
  })

  await changeNetwork(client, names.internal, (spec) =>
    spec.ipv6From ? undefined : { ...spec, ipv6From: names.external },
  )
}

async function changeNetwork(
  client: Client,
  name: string,
  change: (spec: NetworkSpec) => NetworkSpec | undefined,
): Promise<void> {
  const { network } = await client.call(NetworkServiceService.getNetwork, { name })
  const spec = change(requireResponseField(network?.spec, `the spec of network "${name}"`))
  if (!spec) return

  const request = UpdateNetworkRequest.fromPartial({
    name,
    spec,
    expectedGeneration: network?.meta?.generation,
  })

  await client.call(NetworkServiceService.updateNetwork, request)
}
