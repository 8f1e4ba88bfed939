/** For random manifests A and B, applying A and then B equals applying B in every field B names. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'

type Fields = Record<string, unknown>

const one = fc.constantFrom
const some = <T>(...items: T[]) => fc.shuffledSubarray(items)
const list = <T>(item: fc.Arbitrary<T>) => fc.array(item, { maxLength: 3 })
/** A message with the `required` fields and any of the others. */
const fields = (model: Record<string, fc.Arbitrary<unknown>>, ...required: string[]) =>
  fc.record(model, { requiredKeys: required })

const selector = one(null, 'a=b', 'c')

/** Specs of every kind that has an Update method. "@" stands for the name of the copy. */
const SPECS: Record<string, fc.Arbitrary<Fields>> = {
  tenants: fields({
    quota: fields({ cpuMillis: one(null, 8_000, 9_000), volumes: one(null, 0, 5) }),
    allowedStorageClasses: some('@'),
  }),
  hardwareProfiles: fields({ description: one('one', 'two') }, 'description'),
  storageClasses: fields({
    replicas: one(null, 1, 3),
    poolKinds: some('lvm', 'zfs', 'file-thin'),
    poolSelector: selector,
    replication: fc.option(fields({ protocol: one(null, 'a', 'c'), always: fc.boolean() })),
  }),
  bridges: fields(
    {
      node: one('sim-a-01'),
      ports: some('@p0', '@p1'),
      mtuBytes: one(null, 1_500, 9_000),
      bonds: some<Fields>(
        { name: '@b0', links: ['@e1', '@e0'], lacp: 'active' },
        { name: '@b1', links: ['@e2', '@e3'] },
      ),
    },
    'node',
  ),
  networks: fields(
    {
      subnets: fc
        .tuple(
          fields(
            {
              cidr: one('10.1.0.0/24', '10.1.0.0/16'),
              gateway: one('10.1.0.1'),
              excludedRanges: some('10.1.0.200', '10.1.0.210-10.1.0.220'),
              dhcp: fc.option(
                fields({ leaseSeconds: one(null, 600), dnsServers: some('10.0.0.1', '10.0.0.2') }),
              ),
            },
            'cidr',
            'gateway',
          ),
          fields({ cidr: one('fd00::/64', 'FD00:0::/64') }, 'cidr'),
        )
        .chain((both) => fc.shuffledSubarray(both, { minLength: 2 })),
      domain: one(null, 'a.example', 'B.example'),
      mtuBytes: one(null, 1_300),
      isolatePorts: fc.boolean(),
    },
    'subnets',
  ),
  routers: fields({ networks: one(['@']), peers: some('east', 'west') }, 'networks'),
  loadBalancers: fields(
    {
      router: one('@'),
      network: one('@'),
      address: one('10.1.0.80', '10.1.0.81'),
      machineSelector: selector,
      ports: fc.uniqueArray(
        fields(
          { protocol: one('tcp', 'udp'), port: one(53, 80, 443), targetPort: one(8_080) },
          'protocol',
          'port',
        ),
        { minLength: 1, maxLength: 3, selector: ({ port }) => port },
      ),
    },
    'router',
    'network',
    'address',
    'ports',
  ),
  securityGroups: fields({
    machineSelector: selector,
    rules: list(
      fields(
        {
          direction: one('ingress', 'egress'),
          protocol: one('tcp', 'udp'),
          fromPort: one(22, 8_000),
          toPort: one(9_000),
          cidrs: some('10.0.0.0/8', 'fd00::/8'),
          groups: some('@'),
        },
        'protocol',
        'fromPort',
      ),
    ),
  }),
  virtualMachines: fields(
    {
      runPolicy: one('halted'),
      compute: fields(
        { vcpus: one(1, 2), memoryBytes: one('1GiB', '2GiB'), headless: fc.boolean() },
        'vcpus',
        'memoryBytes',
      ),
      rules: fields({
        nodes: some('sim-a-01', 'sim-b-01'),
        tolerations: list(
          fields({ key: one('a', 'b'), value: one('c'), effect: one('NoSchedule') }, 'key'),
        ),
      }),
      interfaces: some<Fields>(
        { name: 'eth0', network: '@', ipAddresses: ['10.1.0.50'] },
        { name: 'eth1', network: '@' },
      ),
      cloudInit: fc.option(fields({ userData: one('', '#!/bin/sh\n') })),
    },
    'runPolicy',
    'compute',
  ),
}

const UNOWNED = ['tenants', 'hardwareProfiles', 'storageClasses', 'bridges']
const ORDERED = ['interfaces', 'dnsServers']

const manifests = fc.record(
  Object.fromEntries(
    Object.entries(SPECS).map(([kind, spec]) => {
      const labels = fields({ a: one(null, 'b', 'c'), d: one(null, 'e') })
      const meta = fc.record({
        name: one('@'),
        tenant: one(UNOWNED.includes(kind) ? '' : '@'),
        labels,
      })

      return [kind, fc.tuple(fc.record({ meta, spec }))]
    }),
  ),
)

/** Names, and subnets by their family. */
const keyOf = ({ cidr, name }: Fields): unknown =>
  name ?? (cidr as string | undefined)?.includes(':')

/** The part of a stored value that a manifest names. It names an item without a key as a whole. */
function named(stored: unknown, written: unknown, field = ''): unknown {
  if (Array.isArray(stored)) {
    const items = stored.map((item) => {
      const isKeyed = keyOf(item) !== undefined
      const own = isKeyed
        ? (written as Fields[]).find((other) => keyOf(other) === keyOf(item))
        : item

      return JSON.stringify(named(item, own))
    })

    return ORDERED.includes(field) ? items : [...new Set(items)].sort()
  }

  if (typeof written !== 'object' || written === null || Array.isArray(written)) return stored
  return Object.fromEntries(
    Object.entries(written).map(([key, inner]) => [
      key,
      named((stored as Fields)?.[key], inner, key),
    ]),
  )
}

it('applying manifest A and then B gives the same result as applying only B, in every field that B sets', async () => {
  await using cluster = await startCluster()
  let copies = 0

  async function applyInTurn(...files: Record<string, unknown[]>[]): Promise<unknown> {
    const name = `copy${copies++}`
    const texts = files.map((file) => JSON.stringify(file).replaceAll('@', name))
    for (const text of texts) await cluster.ok('apply --no-wait', text)
    expect(await cluster.ok('diff', texts.at(-1))).toBe('')

    const all = JSON.parse((await cluster.ok('export -o json')).replaceAll(name, '@'))
    return Object.entries(files.at(-1)!).map(([kind, [written]]) => {
      const stored = all[kind].find(({ meta }: { meta: Fields }) => meta.name === '@')
      expect(stored, kind).toBeDefined()
      return named(stored, written)
    })
  }

  await fc.assert(
    fc.asyncProperty(manifests, manifests, async (a, b) => {
      expect(await applyInTurn(a, b)).toEqual(await applyInTurn(b))
    }),
    { numRuns: 12, endOnFailure: true },
  )
})
