import { expect, it } from 'vitest'
import { ancestorNamespaces } from '../../cluster/index.ts'
import type { ResolvedTenant } from './hierarchy.ts'
import { namespaceLabels } from './namespace.ts'
import { ciliumRules, limitLabel, networkPolicies } from './network.ts'

const seat = (namespace: string): ResolvedTenant => ({
  namespace,
  ancestors: ancestorNamespaces(namespace),
  host: '',
  services: {},
  schedulingClass: '',
})

interface Selector {
  readonly matchLabels?: Readonly<Record<string, string>>
  readonly matchExpressions?: readonly {
    readonly key: string
    readonly operator: string
    readonly values?: readonly string[]
  }[]
}

type Labels = Readonly<Record<string, string>>

/** As Kubernetes reads selectors. */
function selects({ matchExpressions = [], matchLabels = {} }: Selector, labels: Labels): boolean {
  const has = (key: string) => labels[key] !== undefined
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) => {
      if (operator === 'In') return values.includes(labels[key] ?? '')
      return operator === 'Exists' ? has(key) : !has(key)
    })
  )
}

/** Whether any pod of one namespace reaches a pod with labels in another. */
function reaches(from: string, to: string, pod: Labels = {}): boolean {
  const isTenant = from.startsWith('tenant-')
  const labels = {
    'kubernetes.io/metadata.name': from,
    ...(isTenant && namespaceLabels(seat(from))),
  }

  return networkPolicies(seat(to)).some(({ object }) => {
    const { spec } = object as unknown as {
      spec: { podSelector: Selector; ingress?: { from: Record<string, Selector>[] }[] }
    }

    const peers = (spec.ingress ?? []).flatMap((rule) => rule.from)
    const isIn = ({ namespaceSelector, podSelector }: Record<string, Selector>) =>
      namespaceSelector ? selects(namespaceSelector, labels) : podSelector && from === to

    return selects(spec.podSelector, pod) && peers.some(isIn)
  })
}

it.each([
  ['tenant-a', 'tenant-a', true],
  ['tenant-a', 'tenant-a-b', true],
  ['tenant-root', 'tenant-a-b', true],
  ['monitoring', 'tenant-a-b', true],
  ['tenant-a-b', 'tenant-a', false],
  ['tenant-a', 'tenant-c', false],
  ['tenant-a-b', 'tenant-a-c', false],
  ['tenant-ab', 'tenant-a', false],
])(
  'the tenant network policies allow traffic from pods in %s to pods in %s: %s',
  (from, to, isAllowed) => {
    expect(reaches(from, to)).toBe(isAllowed)
  },
)

it("a tenant's shared services are reachable from its descendants, and its ingress controller from all tenants", () => {
  const etcd = { 'cozystack.io/service': 'etcd' }
  expect(reaches('tenant-a-b', 'tenant-a', etcd)).toBe(true)
  expect(reaches('tenant-c', 'tenant-a', etcd)).toBe(false)
  expect(reaches('tenant-c', 'tenant-a', { 'cozystack.io/service': 'ingress' })).toBe(true)
  expect(reaches('tenant-a-b', 'tenant-a', { 'app.kubernetes.io/name': 'vminsert' })).toBe(true)
})

it('the default rule that allows traffic within a tenant does not apply to a pod that a security group restricts', () => {
  const limited = { [limitLabel('ingress')]: '' }
  expect(reaches('tenant-a', 'tenant-a', limited)).toBe(false)
  expect(reaches('tenant-root', 'tenant-a', limited)).toBe(true)
  expect(reaches('monitoring', 'tenant-a', limited)).toBe(true)

  const open = (ciliumRules(seat('tenant-a')).specs as { endpointSelector: Selector }[]).filter(
    ({ endpointSelector }) => endpointSelector.matchExpressions,
  )

  expect(JSON.stringify(open)).toMatch(/limited-ingress.*"world".*limited-egress.*"world"/)
  expect(open).toHaveLength(2)
})

it('restricts egress for every tenant except the root', () => {
  const outwards = (namespace: string) =>
    JSON.stringify(ciliumRules(seat(namespace))).match(/"egress"/g)

  expect(outwards('tenant-root')).toBe(null)
  expect(outwards('tenant-a')).toHaveLength(3)
})
