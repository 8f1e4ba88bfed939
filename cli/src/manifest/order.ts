/**
 * Sorts the changes planned from manifests, so that each resource is applied after those it refers
 * to.
 */
import type { ResourceName } from '@keelson/shared/contract'
import { isMap, RESOURCE_NOUNS, SPEC_REFERENCES, tenantAncestry } from '@keelson/shared/model'
import { localSubject, type Plan } from './plan.ts'

/**
 * The order of kinds where no reference decides. It covers what is chosen by selector or placement:
 * pools come before volumes, and security groups are in force before their VMs start.
 */
const STAGES: readonly (readonly ResourceName[])[] = [
  ['HardwareProfile'],
  ['Node'],
  ['Bridge'],
  ['StoragePool'],
  ['StorageClass'],
  ['BackupTarget'],
  ['Tenant'],
  ['SshKey'],
  ['Image'],
  ['Network'],
  ['SecurityGroup'],
  ['Router', 'FloatingIp'],
  ['Volume'],
  ['VirtualMachine', 'LoadBalancer'],
  ['Snapshot'],
  ['Schedule'],
  ['VmSnapshot'],
  ['NotificationTarget'],
]

type References = Readonly<Record<string, keyof typeof RESOURCE_NOUNS>>

/** A hardware profile's spec is a Struct, whose fields cannot have options. */
const REFERENCES: Partial<Record<ResourceName, References>> = {
  ...SPEC_REFERENCES,
  HardwareProfile: { extends: 'HardwareProfile' },
}

/** Fields that claim a number or address, which an automatic choice must not take first. */
const CLAIMS: readonly string[] = [
  'address',
  'exit.floatingAddresses.address',
  'interfaces.ipAddresses',
  'vlanId',
  'vni',
]

/** The values at a dotted path, through any lists on the way. */
function valuesAt(root: unknown, path: string): unknown[] {
  return path
    .split('.')
    .reduce<unknown[]>(
      (values, key) => values.flatMap((value) => (isMap(value) && value[key]) || []),
      [root],
    )
}

/** Subjects of the resources that a plan refers to, without tenants. */
export function referencedResources({
  definition,
  madeWith,
  manifest,
  spec,
  tenant,
}: Plan): string[] {
  const resource: ResourceName = definition.resource
  const owner = resource === 'Tenant' ? manifest.name : tenant
  const fields = Object.entries(REFERENCES[resource] ?? {})
  const affinities = valuesAt(spec, 'rules.affinities').filter(isMap)
  return [
    ...(madeWith ? [madeWith] : []),
    ...(owner ? tenantAncestry(owner) : []).map((name) => `tenant/${name}`),
    ...fields.flatMap(([path, type]) =>
      valuesAt(spec, path).map((name) => `${RESOURCE_NOUNS[type]}/${name}`),
    ),
    ...affinities.flatMap((rule) => {
      const noun = String(rule.target).includes('VOLUME') ? 'volume' : 'vm'
      return valuesAt(rule, 'names').map((name) => `${noun}/${name}`)
    }),
  ].map(localSubject)
}

/** Subjects of a plan's resource and of those created with it, without tenants. */
export function providedResources({ companions, subject }: Plan): string[] {
  return [localSubject(subject), ...companions.keys()]
}

function rankOf({ definition, spec }: Plan): number {
  const stage = STAGES.findIndex((kinds) => kinds.includes(definition.resource))
  return 2 * stage + (CLAIMS.some((path) => valuesAt(spec, path).length > 0) ? 0 : 1)
}

/** Sorts by stage, and holds a plan back until all that it refers to are placed. */
export function inDependencyOrder(plans: readonly Plan[]): Plan[] {
  const needs = prerequisitesOf(plans)
  const waiting = new Set(plans.toSorted((a, b) => rankOf(a) - rankOf(b)))
  const ordered: Plan[] = []
  while (waiting.size > 0) {
    const next = [...waiting].find((plan) => !needs.get(plan)!.some((one) => waiting.has(one)))!
    waiting.delete(next)
    ordered.push(next)
  }

  return ordered
}

/** The plans that each plan needs, without the references that would close a cycle. */
function prerequisitesOf(plans: readonly Plan[]): ReadonlyMap<Plan, readonly Plan[]> {
  const providers = Map.groupBy(
    plans.flatMap((plan) => providedResources(plan).map((subject) => ({ plan, subject }))),
    ({ subject }) => subject,
  )

  const needs = new Map<Plan, readonly Plan[]>()
  const visited = new Set<Plan>()

  function visit(plan: Plan): boolean {
    if (visited.has(plan)) return needs.has(plan)

    visited.add(plan)
    const referenced = referencedResources(plan).flatMap((subject) => providers.get(subject) ?? [])
    needs.set(plan, referenced.map((one) => one.plan).filter(visit))
    return true
  }

  for (const plan of plans) visit(plan)
  return needs
}
