/**
 * Defines the dialogs that create and manage security groups, and change which ones a VM belongs
 * to.
 */
import {
  parseSelector,
  type SecurityGroup,
  type SecurityRule,
  type VirtualMachine,
} from '@keelson/shared/model'
import {
  createSecurityGroup,
  deleteSecurityGroup,
  type GetSecurityGroupResponse,
  listSecurityGroups,
  updateSecurityGroup,
} from '@keelson/shared/web'
import { useQuery } from '../data/index.ts'
import { countWithNoun } from '../format.ts'
import {
  type Field,
  linesOf,
  listOf,
  rowsOf,
  type UseOptions,
  useOwnedQuery,
  type Values,
} from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { isEqualitySelector, withMembership } from './label-changes.ts'
import { labelsAction } from './labels.ts'
import { createAction, deleteAction, editAction, type ResourceForm } from './resource.ts'

function parsePorts(text = ''): Pick<SecurityRule, 'fromPort' | 'toPort'> {
  const match = /^(?:([1-9]\d*)(?:-([1-9]\d*))?)?$/.exec(text.trim())
  if (!match) throw new Error(`"${text}" is not a port or a range such as 8000-8080`)
  return { fromPort: Number(match[1] ?? 0), toPort: Number(match[2] ?? 0) }
}

/** An IP protocol. */
export const PROTOCOL_FIELD: Field = {
  name: 'protocol',
  label: 'Protocol',
  kind: 'choice',
  initial: 'Tcp',
  options: [
    { value: 'Tcp', label: 'TCP' },
    { value: 'Udp', label: 'UDP' },
    { value: 'Icmp', label: 'ICMP' },
    'Any',
  ],
}

/** Whether the chosen protocol has ports. */
export const hasPorts = ({ protocol }: Values): boolean => protocol === 'Tcp' || protocol === 'Udp'

const RULE_COLUMNS: readonly Field[] = [
  {
    name: 'direction',
    label: 'Direction',
    kind: 'choice',
    options: ['Ingress', 'Egress'],
    initial: 'Ingress',
  },
  PROTOCOL_FIELD,
  {
    name: 'ports',
    label: 'Ports',
    kind: 'text',
    placeholder: 'All',
    validate: parsePorts,
    when: hasPorts,
  },
  { name: 'peers', label: 'CIDRs or groups', kind: 'text', placeholder: 'Anywhere' },
]

/** A rule as text. */
export const ruleRow = ({
  cidrs,
  direction,
  fromPort,
  groups,
  protocol,
  toPort,
}: SecurityRule): Values => ({
  direction,
  protocol,
  ports: toPort > fromPort ? `${fromPort}-${toPort}` : String(fromPort || ''),
  peers: [...cidrs, ...groups].join(', '),
})

function ruleOf({ direction, peers, ports, protocol }: Values): object {
  const { cidrs = [], groups = [] } = Object.groupBy(listOf(peers), (peer) =>
    /[.:]/.test(peer) ? 'cidrs' : 'groups',
  )

  return { direction, protocol, ...parsePorts(ports), cidrs, groups }
}

const MEMBERS_FIELD: Field = {
  name: 'members',
  label: 'Members',
  kind: 'choice',
  initial: 'added',
  options: [
    { value: 'added', label: 'VMs that are added to the group' },
    { value: 'selector', label: 'VMs that match a label selector' },
  ],
}

const FORM: ResourceForm<SecurityGroup, GetSecurityGroupResponse> = {
  noun: 'security group',
  command: 'security-group',
  isWide: true,
  create: createSecurityGroup,
  update: updateSecurityGroup,
  rowOf: ({ securityGroup }) => securityGroup,
  fieldsOf: (current) => [
    ...(current ? [] : [MEMBERS_FIELD]),
    {
      name: 'selector',
      label: 'Label selector',
      kind: 'text',
      placeholder: 'All VMs of the tenant',
      initial: current?.spec.machineSelector ?? '',
      validate: parseSelector,
      when: ({ members }) => members !== 'added',
    },
    {
      name: 'rules',
      label: 'Allowed traffic',
      kind: 'rows',
      rowNoun: 'rule',
      columns: RULE_COLUMNS,
      initial: JSON.stringify(
        current?.spec.rules.map(ruleRow) ?? [
          { direction: 'Ingress', protocol: 'Tcp', ports: '22' },
        ],
      ),
      hint: 'All other ingress is denied. Egress is allowed until there is an egress rule.',
      errorPattern: /^spec\.rules/,
    },
  ],
  specOf: ({ members, name, rules, selector }, current) => ({
    ...current?.spec,
    machineSelector: members === 'added' ? `security-group/${name}=member` : selector,
    rules: rowsOf(rules).map(ruleOf),
  }),
  describe({ spec: { machineSelector, rules } }) {
    const members = machineSelector ? `VMs with ${machineSelector}` : 'all VMs of the tenant'
    return `${countWithNoun(rules.length, 'rule')} for ${members}`
  },
}

export const CREATE_SECURITY_GROUP: Action<Managed> = createAction(FORM)

/** Actions on existing security groups. */
export const SECURITY_GROUP_ACTIONS: readonly Action<SecurityGroup>[] = [
  editAction(FORM),
  deleteAction(
    deleteSecurityGroup,
    ({ status }: SecurityGroup) =>
      `no longer applies to ${countWithNoun(status.machineCount, 'VM')}; a VM that leaves its last group stays closed`,
  ),
]

/** The tenant's security groups. */
export const useSecurityGroups = (values: Values): readonly SecurityGroup[] | undefined =>
  useQuery(listSecurityGroups, useOwnedQuery(values), { on: ['securityGroup'] }).value
    ?.securityGroups

const useGroupOptions: UseOptions = (values) =>
  useSecurityGroups(values)?.map(({ meta: { name }, spec: { machineSelector: value } }) =>
    isEqualitySelector(value)
      ? { value, label: name }
      : { value, label: `${name} (${value || 'all VMs'})`, disabled: true },
  )

/** The groups of a VM. Membership follows from labels, so the values are the groups' selectors. */
export const GROUPS_FIELD: Field = {
  name: 'groups',
  label: 'Security groups',
  kind: 'multi',
  useOptions: useGroupOptions,
  hint: 'A VM accepts all traffic until it joins a group, and stays closed if it leaves its last.',
  errorPattern: /^the security group/,
}

/** Changes the groups of a VM that is now a member of `groups`. */
export function membershipAction(groups: readonly SecurityGroup[]): Action<VirtualMachine> {
  const before = groups.map(({ spec }) => spec.machineSelector).filter(Boolean)
  return {
    ...labelsAction('vm', (values, labels) => {
      const chosen = linesOf(values.groups)
      return withMembership(
        labels,
        chosen,
        before.filter((selector) => !chosen.includes(selector)),
      )
    }),
    title: 'Change groups',
    fieldsOf: () => [{ ...GROUPS_FIELD, initial: before.join('\n') }],
  }
}
