/** Builds the desired state of routers and security groups for OVN tests. */
import type { DesiredItem } from '@keelson/shared/model'
import type { GroupRuleSpec, NatGatewaySpec, RouterSpec } from '@keelson/shared/node-items'
import type { TestNodeRef } from './tenants.ts'

/** A router between networks: the first has 10.1.0.0, the second 10.2.0.0. */
export function routerItem(
  key: number,
  networks: readonly { readonly uid: string }[],
  { node }: TestNodeRef,
  exit?: NatGatewaySpec,
  more: Pick<RouterSpec, 'balancers' | 'peers'> = {},
): DesiredItem {
  const interfaces = networks.map(({ uid }, index) => ({
    network: uid,
    key: 100,
    macAddress: `06:00:00:00:${key}:00`,
    addresses: [`10.${index + 1}.0.1/24`, `fd00:${index + 1}::1/64`],
  }))

  const own = { name: `router-${key}`, key, node, interfaces }
  const spec: RouterSpec = { ...own, ...(exit && { exit }), ...more }
  return { kind: 'router', uid: `router-${key}`, intent: 'Present', spec }
}

/** A NAT gateway to 192.0.2.1 over the bridge "br-ext", with one floating IP. */
export function gatewayVia({ node, tunnelAddress }: TestNodeRef, joinKey: number): NatGatewaySpec {
  return {
    node,
    tunnelAddress,
    joinKey,
    physical: { bridge: 'br-ext', vlanId: 0 },
    macAddress: '06:00:00:00:00:10',
    addresses: ['192.0.2.10/24', '2001:db8::10/64'],
    nextHops: ['192.0.2.1', '2001:db8::1'],
    snat: true,
    floating: [{ outside: '192.0.2.11', inside: '10.2.0.13' }],
  }
}

/** A security group, identified by `number`. */
export function groupItem(
  number: number,
  ports: readonly { readonly uid: string }[],
  rules: readonly GroupRuleSpec[],
): DesiredItem {
  const spec = { name: `group-${number}`, ports: ports.map(({ uid }) => uid), rules }
  return { kind: 'securityGroup', uid: `group-${number}`, intent: 'Present', spec }
}
