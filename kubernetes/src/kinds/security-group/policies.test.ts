import { expect, it } from 'vitest'
import { ciliumPolicies } from './cilium.ts'
import type { IngressRule, SecurityGroup } from './definition.ts'
import { ciliumOnlyFields, standardNetworkPolicies } from './network-policy.ts'

const groupOf = (spec: SecurityGroup['spec'], name = 'db'): SecurityGroup => ({
  metadata: { name, namespace: 'tenant-shop', uid: 'u' },
  spec,
})

// biome-ignore lint/suspicious/noExplicitAny: objects as the API server has them.
const cilium = (spec: SecurityGroup['spec']): any => ciliumPolicies(groupOf(spec))[0]
// biome-ignore lint/suspicious/noExplicitAny: the same.
const plain = (spec: SecurityGroup['spec']): any[] => [
  ...standardNetworkPolicies(groupOf(spec), {
    ancestors: ['tenant-root'],
    apiServers: [{ cidr: '192.0.2.1/32', port: 6443 }],
  }),
]

const app = (kind: string, name: string) => ({
  'apps.cozystack.io/application.group': 'apps.cozystack.io',
  'apps.cozystack.io/application.kind': kind,
  'apps.cozystack.io/application.name': name,
})

const MEMBER = { 'securitygroup.sdn.cozystack.io/db': '' }

it('generates the same Cilium policy as Cozystack', () => {
  const policy = cilium({
    attachments: [{ kind: 'Postgres', name: 'db' }],
    ingress: [
      {
        fromApp: [{ kind: 'Kubernetes', name: 'web' }],
        fromSG: ['frontend'],
        toPorts: [{ ports: [{ port: '5432', protocol: 'TCP' }] }],
      },
    ],
  })

  expect(policy.metadata.name).toBe('db')
  expect(policy.metadata.labels).toMatchObject({ 'sdn.cozystack.io/securitygroup': 'true' })
  expect(policy.spec).toEqual({
    endpointSelector: { matchLabels: MEMBER },
    ingress: [
      {
        fromEndpoints: [
          { matchLabels: app('Kubernetes', 'web') },
          { matchLabels: { 'securitygroup.sdn.cozystack.io/frontend': '' } },
        ],
        toPorts: [{ ports: [{ port: '5432', protocol: 'TCP' }] }],
      },
    ],
  })

  // Its servers copy from each other.
  const own = app('Postgres', 'db')
  expect(policy.specs).toEqual([
    {
      endpointSelector: { matchLabels: { ...MEMBER, ...own } },
      ingress: [{ fromEndpoints: [{ matchLabels: own }] }],
    },
  ])
})

it('generates a separate rule for each kind of peer, as Cilium requires', () => {
  const rule = { fromSG: ['a'], fromCIDR: ['10.0.0.0/8', '192.0.2.7', 'fd00::1'] }
  expect(cilium({ ingress: [rule] }).spec.ingress).toEqual([
    { fromEndpoints: [{ matchLabels: { 'securitygroup.sdn.cozystack.io/a': '' } }] },
    { fromCIDR: ['10.0.0.0/8', '192.0.2.7/32', 'fd00::1/128'] },
  ])

  const names = { toFQDNs: [{ matchName: 'example.org' }], toPorts: [{ ports: [{ port: '443' }] }] }
  const [toNames, toDns] = cilium({ egress: [names] }).spec.egress
  expect(toNames).toEqual({
    toFQDNs: names.toFQDNs,
    toPorts: [{ ports: [{ port: '443', protocol: 'ANY' }] }],
  })
  expect(toDns.toPorts[0].rules).toEqual({ dns: [{ matchPattern: '*' }] })
})

it('writes a subnet without host bits, as Kubernetes requires', () => {
  const [policy] = plain({ ingress: [{ fromCIDR: ['10.9.0.5/16', 'FD00::1/64'] }] })
  expect(policy.spec.ingress).toEqual([
    { from: [{ ipBlock: { cidr: '10.9.0.0/16' } }, { ipBlock: { cidr: 'fd00::/64' } }] },
  ])
})

it('translates a security group into standard NetworkPolicies', () => {
  const [policy, own] = plain({
    attachments: [{ kind: 'Postgres', name: 'db' }],
    ingress: [
      {
        fromApp: [{ kind: 'VirtualMachine', name: 'web' }],
        fromCIDR: ['192.0.2.7'],
        toPorts: [{ ports: [{ port: '5432', protocol: 'tcp' }, { port: 'metrics' }] }],
      },
    ],
  })

  expect(policy.spec).toEqual({
    podSelector: { matchLabels: MEMBER },
    policyTypes: ['Ingress'],
    ingress: [
      {
        from: [
          { podSelector: { matchLabels: app('VMInstance', 'web') } },
          { ipBlock: { cidr: '192.0.2.7/32' } },
        ],
        ports: [
          { port: 5432, protocol: 'TCP' },
          ...['TCP', 'UDP', 'SCTP'].map((protocol) => ({ port: 'metrics', protocol })),
        ],
      },
    ],
  })
  expect(own.spec.ingress).toEqual([
    { from: [{ podSelector: { matchLabels: app('Postgres', 'db') } }] },
  ])
})

it.each([
  ['nothing', {}, []],
  ['nothing if its port list is empty', { toPorts: [{ ports: [] }] }, []],
  ['any source on its port', { toPorts: [{ ports: [{ port: '80', protocol: 'TCP' }] }] }, [80]],
] as const)('an ingress rule that lists no sources allows %s', (_, rule: IngressRule, ports) => {
  const [{ spec }] = plain({ ingress: [rule] })
  expect(spec.policyTypes).toEqual(['Ingress'])
  expect(spec.ingress).toEqual(ports.map((port) => ({ ports: [{ port, protocol: 'TCP' }] })))

  // In Cilium, an empty rule allows no traffic.
  const [same] = cilium({ ingress: [rule] }).spec.ingress
  expect(same).toEqual(ports.length > 0 ? { toPorts: rule.toPorts } : {})
})

it('omits an FQDN rule from a standard NetworkPolicy, so that its traffic stays blocked', () => {
  const egress = [{ toFQDNs: [{ matchPattern: '*.example.org' }] }, { toCIDR: ['10.0.0.0/8'] }]
  const [policy, toApiServer] = plain({ egress })
  const [toNetwork, toDns, ...toServices] = policy.spec.egress
  expect(policy.spec.policyTypes).toEqual(['Egress'])
  expect(toNetwork).toEqual({ to: [{ ipBlock: { cidr: '10.0.0.0/8' } }] })
  expect(toDns.ports).toHaveLength(2)

  // A rule without a peer would allow every destination.
  for (const { to } of toServices) expect(to).toHaveLength(1)
  expect(toApiServer.spec.egress).toEqual([
    { to: [{ ipBlock: { cidr: '192.0.2.1/32' } }], ports: [{ port: 6443, protocol: 'TCP' }] },
  ])
  expect(ciliumOnlyFields(groupOf({ egress }))).toEqual(['spec.egress[0].toFQDNs'])
})

it('generates no policy for a group without rules', () => {
  const spec = { attachments: [{ kind: 'Postgres', name: 'db' }], ingress: [] }
  expect([...ciliumPolicies(groupOf(spec)), ...plain(spec)]).toEqual([])
})
