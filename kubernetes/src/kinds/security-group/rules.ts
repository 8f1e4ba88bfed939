/** Normalizes SecurityGroup rules, for both Cilium and standard network policies. */
import { cidrsOf, parseSubnetOf } from '@keelson/shared/ip'
import { sameData } from '@keelson/shared/model'
import { APPS_GROUP } from '../apps-group/index.ts'
import type { Direction } from '../tenant/index.ts'
import type {
  AppReference,
  Domain,
  EgressRule,
  IngressRule,
  PortRule,
  SecurityGroup,
} from './definition.ts'

/** Labels that a pod has. */
export type Labels = Readonly<Record<string, string>>

/** How the label begins that the members of a group have; its name follows. */
export const MEMBER_PREFIX = 'securitygroup.sdn.cozystack.io/'
/** How the labels begin that say which app a pod belongs to. */
export const APP_PREFIX = 'apps.cozystack.io/application.'

/** The label of a group's members. */
export function memberLabel(group: string): Labels {
  return { [`${MEMBER_PREFIX}${group}`]: '' }
}

/** The app that has the pods which a reference means. */
export function canonicalApp({ apiGroup, kind, name }: AppReference): Required<AppReference> {
  const group = apiGroup || APPS_GROUP
  // A single-disk VirtualMachine becomes a VMInstance of the same name.
  const known = group === APPS_GROUP && kind === 'VirtualMachine' ? 'VMInstance' : kind
  return { apiGroup: group, kind: known, name }
}

/** The labels of an app's pods. */
export function appLabels(app: AppReference): Labels {
  const { apiGroup, kind, name } = canonicalApp(app)
  return {
    [`${APP_PREFIX}group`]: apiGroup,
    [`${APP_PREFIX}kind`]: kind,
    [`${APP_PREFIX}name`]: name,
  }
}

/** Whether one of the references means the app. */
export function includesApp(apps: readonly AppReference[], app: AppReference): boolean {
  const wanted = canonicalApp(app)
  return apps.some((one) => sameData(canonicalApp(one), wanted))
}

/** The apps that a group is to hold. */
export function wantedApps({ metadata, spec }: SecurityGroup): readonly AppReference[] {
  return metadata.deletionTimestamp ? [] : (spec.attachments ?? [])
}

/** The apps that a group holds now. Until its status lists them, they are those of its spec. */
export function enforcedApps({ spec, status }: SecurityGroup): readonly AppReference[] {
  return status?.limits ? (status.attachments ?? spec.attachments ?? []) : []
}

/** One port of one protocol. "0" is every port, "ANY" every protocol. */
export interface Port {
  readonly port: string
  readonly protocol: string
}

/** A rule's peers and ports. No peers means all. */
export interface AllowedTraffic {
  /** Pods of the namespace. */
  readonly pods: readonly Labels[]
  readonly cidrs: readonly string[]
  readonly domains: readonly Domain[]
  /** Empty for all; in the pieces in which they were written. */
  readonly ports: readonly (readonly Port[])[]
}

/** The traffic that an ingress rule allows. */
export function allowedIngress({
  fromApp,
  fromCIDR,
  fromSG,
  toPorts,
}: IngressRule): AllowedTraffic {
  return allowed([fromApp, fromSG, fromCIDR], toPorts)
}

/** The traffic that an egress rule allows. */
export function allowedEgress({
  toApp,
  toCIDR,
  toFQDNs,
  toPorts,
  toSG,
}: EgressRule): AllowedTraffic {
  return { ...allowed([toApp, toSG, toCIDR], toPorts), domains: toFQDNs ?? [] }
}

function allowed(
  [apps = [], groups = [], addresses = []]: readonly [
    readonly AppReference[] | undefined,
    readonly string[] | undefined,
    readonly string[] | undefined,
  ],
  toPorts: readonly PortRule[] = [],
): AllowedTraffic {
  return {
    pods: [...apps.map(appLabels), ...groups.map(memberLabel)],
    cidrs: addresses.map(asNetwork),
    domains: [],
    ports: portsOf(toPorts),
  }
}

/** A single address is a network, too. Kubernetes 1.36 refuses a CIDR that has host bits. */
export function asNetwork(address: string): string {
  const cidr = address.includes('/') ? address : `${address}/${address.includes(':') ? 128 : 32}`
  const subnet = parseSubnetOf(cidr)
  return subnet ? cidrsOf(subnet)[0]! : cidr
}

function portsOf(rules: readonly PortRule[]): AllowedTraffic['ports'] {
  const all = rules.map(({ ports = [] }) =>
    ports.map(({ port, protocol }) => ({
      port: port || '0',
      protocol: (protocol || 'ANY').toUpperCase(),
    })),
  )

  const isOpen = all.some(
    (ports) =>
      ports.length === 0 || ports.some((one) => one.port === '0' && one.protocol === 'ANY'),
  )

  return isOpen ? [] : all
}

/** Groups and apps that a group names, each once. */
export function referencedGroupsAndApps({ spec }: SecurityGroup) {
  const { attachments = [], egress = [], ingress = [] } = spec
  const apps = [
    ...attachments,
    ...ingress.flatMap(({ fromApp = [] }) => fromApp),
    ...egress.flatMap(({ toApp = [] }) => toApp),
  ]

  const groups = [
    ...ingress.flatMap(({ fromSG = [] }) => fromSG),
    ...egress.flatMap(({ toSG = [] }) => toSG),
  ]

  const unique = new Map(apps.map((app) => [JSON.stringify(appLabels(app)), app]))
  return { apps: [...unique.values()], groups: [...new Set(groups)] }
}

/** Directions that the rules of a group limit: those that have some. */
export function restrictedDirections({ spec: { egress = [], ingress = [] } }: SecurityGroup) {
  const limits: Direction[] = []
  if (ingress.length > 0) limits.push('ingress')
  if (egress.length > 0) limits.push('egress')
  return limits
}
