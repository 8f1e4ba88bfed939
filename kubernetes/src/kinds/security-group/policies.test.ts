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
    apiServers: ['192.0.2.1/32'],
  }),
]

const app = (kind: string, name: string) => ({
  'apps.cozystack.io/application.group': 'apps.cozystack.io',
  'apps.cozystack.io/application.kind': kind,
  'apps.cozystack.io/application.name': name,
})

const MEMBER = { 'securitygroup.sdn.cozystack.io/db': '' }

it('becomes for Cilium what Cozystack makes of it', () => {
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

it('gives each kind of peer a rule of its own, which Cilium asks for', () => {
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

it('becomes policies that every network knows', () => {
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
  ['nobody', {}, []],
  ['nobody, whatever the port', { toPorts: [{ ports: [] }] }, []],
  ['everybody on a port', { toPorts: [{ ports: [{ port: '80', protocol: 'TCP' }] }] }, [80]],
] as const)('takes a rule without names for %s', (_, rule: IngressRule, ports) => {
  const [{ spec }] = plain({ ingress: [rule] })
  expect(spec.policyTypes).toEqual(['Ingress'])
  expect(spec.ingress).toEqual(ports.map((port) => ({ ports: [{ port, protocol: 'TCP' }] })))

  // To Cilium an empty rule is one for nobody.
  const [same] = cilium({ ingress: [rule] }).spec.ingress
  expect(same).toEqual(ports.length > 0 ? { toPorts: rule.toPorts } : {})
})

it('stays closed where a plain network cannot say what is meant', () => {
  const egress = [{ toFQDNs: [{ matchPattern: '*.example.org' }] }, { toCIDR: ['10.0.0.0/8'] }]
  const [policy, toApiServer] = plain({ egress })
  const [toNetwork, toDns, ...toServices] = policy.spec.egress
  expect(policy.spec.policyTypes).toEqual(['Egress'])
  expect(toNetwork).toEqual({ to: [{ ipBlock: { cidr: '10.0.0.0/8' } }] })
  expect(toDns.ports).toHaveLength(2)

  // Each names someone: a rule without a name would be for everybody.
  for (const { to } of toServices) expect(to).toHaveLength(1)
  expect(toApiServer.spec.egress).toEqual([{ to: [{ ipBlock: { cidr: '192.0.2.1/32' } }] }])
  expect(ciliumOnlyFields(groupOf({ egress }))).toEqual(['spec.egress[0].toFQDNs'])
})

it('makes no policy of a group that others name', () => {
  const spec = { attachments: [{ kind: 'Postgres', name: 'db' }], ingress: [] }
  expect([...ciliumPolicies(groupOf(spec)), ...plain(spec)]).toEqual([])
})
