/** Defines the table columns and detail view of security groups. */
import {
  type SecurityGroup,
  type SecurityRule,
  TrafficDirection,
  trafficProtocolToJSON,
} from '@keelson/shared/api'
import { type Column, count } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

const isEgress = ({ direction }: SecurityRule) =>
  direction === TrafficDirection.TRAFFIC_DIRECTION_EGRESS

/** A rule as the flags --in and --out say it. */
export function ruleText({ cidrs, fromPort, groups, protocol, toPort }: SecurityRule): string {
  const name = trafficProtocolToJSON(protocol).replace('TRAFFIC_PROTOCOL_', '').toLowerCase()
  const what = name === 'unspecified' ? 'any' : name
  const ports = toPort > fromPort ? `${fromPort}-${toPort}` : String(fromPort)
  const peers = [...cidrs, ...groups].join(',')
  return `${what}${fromPort > 0 ? `:${ports}` : ''}${peers && `=${peers}`}`
}

const rulesOf = ({ spec }: SecurityGroup, isOut: boolean) =>
  (spec?.rules ?? []).filter((rule) => isEgress(rule) === isOut)

const summary = (group: SecurityGroup, isOut: boolean) =>
  rulesOf(group, isOut).map(ruleText).join(' ')

/** How security groups are shown. */
export const securityGroupKind: Kind<SecurityGroup> = {
  singular: 'security-group',
  plural: 'security-groups',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'HOLDS FOR', cell: ({ spec }) => spec?.machineSelector || 'all' },
    { title: 'VMS', cell: ({ status }) => count(status?.machineCount), right: true },
    { title: 'IN', cell: (group) => summary(group, false) || 'nothing' },
    { title: 'OUT', cell: (group) => summary(group, true) || 'everything' },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    ...metaColumns<SecurityGroup>(nowMs),
  ],
  describe(group, to, nowMs) {
    const { meta, spec, status } = group
    to.fields([
      ...identityFields(meta),
      ['Applies to', spec?.machineSelector || 'all VMs of its tenant'],
      ['VMs', String(status?.machineCount ?? 0)],
      ...lifeFields(meta, nowMs),
    ])
    to.section('Allows:', (inner) => inner.table(RULES, spec?.rules ?? []))
  },
}

const RULES: readonly Column<SecurityRule>[] = [
  { title: 'DIRECTION', cell: (rule) => (isEgress(rule) ? 'out' : 'in') },
  { title: 'WHAT', cell: (rule) => ruleText({ ...rule, cidrs: [], groups: [] }) },
  {
    title: 'PEER',
    cell: ({ cidrs, groups }) => [...cidrs, ...groups].join(', ') || 'anybody',
  },
]
