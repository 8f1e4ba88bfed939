/** Defines the API resource for security groups and validates their spec. */
import { securityGroupCodec, securityGroupSpecCodec } from '@keelson/shared/codec'
import { parseCidrRange } from '@keelson/shared/ip'
import {
  checkScopedName,
  MAX_ITEMS,
  parseSelector,
  type SecurityGroupSpec,
  type SecurityRule,
} from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { checkLength, refuseField, withFieldPath } from '../../common/rules.ts'
import { defineResource, selectByTenant } from '../../kind.ts'
import { selectsPort } from '../network/security-groups.ts'

const LAST_PORT = 65_535

/** Security groups in the API, with how many VMs they hold for. */
export const securityGroups = defineResource({
  message: 'SecurityGroup',
  kind: 'securityGroup',
  codec: securityGroupCodec,
  convergence: { unchecked: 'nodes apply it as a part of its networks' },
  selects: selectByTenant,
  derived: ['status'],
  present: (group, { state }) => ({ ...group, status: { machineCount: countOf(state, group) } }),
  written: {
    codec: securityGroupSpecCodec,
    admit: admitSecurityGroupSpec,
    creates: 'CreateSecurityGroup',
    updates: 'UpdateSecurityGroup',
    deletes: 'DeleteSecurityGroup',
  },
})

/** The spec in canonical form; INVALID_ARGUMENT with the path of the field. */
export function admitSecurityGroupSpec({ machineSelector, rules }: SecurityGroupSpec) {
  withFieldPath('spec.machine_selector', () => parseSelector(machineSelector))
  checkLength('spec.rules', rules, MAX_ITEMS.SecurityGroupSpec.rules)
  const admitted = rules.map((rule, index) => admitRule(rule, `spec.rules[${index}]`))
  return { machineSelector, rules: admitted }
}

function admitRule(rule: SecurityRule, path: string): SecurityRule {
  const { cidrs, fromPort, groups, protocol, toPort } = rule
  const hasPorts = protocol === 'Tcp' || protocol === 'Udp'
  if (!hasPorts && fromPort + toPort > 0) {
    refuseField(`${path}.from_port`, 'only TCP and UDP have ports')
  }

  if (fromPort > LAST_PORT || toPort > LAST_PORT || (toPort > 0 && toPort < fromPort)) {
    refuseField(
      `${path}.to_port`,
      `${fromPort} to ${toPort} is not a port range within 1 to ${LAST_PORT}`,
    )
  }

  if (toPort > 0 && fromPort === 0) {
    refuseField(`${path}.from_port`, 'a port range also needs its first port')
  }

  checkLength(`${path}.cidrs`, cidrs, MAX_ITEMS.SecurityRule.cidrs)

  for (const [index, cidr] of cidrs.entries()) {
    if (!parseCidrRange(cidr) || cidr.includes('%')) {
      refuseField(
        `${path}.cidrs[${index}]`,
        `"${cidr.slice(0, 80)}" is not a CIDR such as "10.0.0.0/8"`,
      )
    }
  }

  checkLength(`${path}.groups`, groups, MAX_ITEMS.SecurityRule.groups)

  for (const [index, name] of groups.entries()) {
    withFieldPath(`${path}.groups[${index}]`, () => checkScopedName('security-group', name))
  }

  return rule
}

function countOf(state: StateView, group: Parameters<typeof selectsPort>[0]): number {
  const isMember = selectsPort(group)
  const vms = new Set<string>()
  for (const network of state.table('network').sortedIds()) {
    for (const port of state.plugged.of(network).ports.values()) {
      if (isMember(port)) vms.add(port.machine)
    }
  }

  return vms.size
}
