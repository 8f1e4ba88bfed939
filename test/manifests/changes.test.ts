/** Manifests and update verbs change exactly what they name. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Cluster, startCluster } from './cluster.ts'

const SMALL = '--cpu 1 --memory 1GiB'
const COMPUTE = 'compute: {vcpus: 2, memoryBytes: 1GiB}'

let cluster: Cluster
beforeAll(async () => {
  cluster = await startCluster()

  for (const line of [
    'pool create local --node sim-a-01 --kind FILE_THIN --path /pool',
    'tenant create bank',
    'tenant create shop',
    'network create lan --subnet 10.1.0.0/24 --subnet fd00::/64',
    'network create public --subnet 192.0.2.0/24 --physical public --bridge bond0',
    'volume create vault --size 1GiB --tenant bank',
  ]) {
    await cluster.ok(line)
  }
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

const withAddress = (name: string, address: string): string =>
  `{meta: {name: ${name}}, spec: {interfaces: [{name: eth0, ipAddresses: [${address}]}]}}`

describe('keelson apply', () => {
  it('does not carry the fields of a removed firewall rule over to another rule', async () => {
    await cluster.ok('security-group create ssh --select a=b --in tcp:8000-9000 --in tcp:22')
    await cluster.ok(
      'apply',
      'securityGroup: {meta: {name: ssh}, spec: {rules: [{protocol: tcp, fromPort: 22}]}}',
    )
    expect((await cluster.show('security-group', 'ssh')).spec.rules).toEqual([
      { direction: 'TRAFFIC_DIRECTION_INGRESS', protocol: 'TRAFFIC_PROTOCOL_TCP', fromPort: 22 },
    ])
  })

  it.each([
    [
      'the quota of a new tenant, which two VMs exceed together',
      `virtualMachines:
- {meta: {name: a, tenant: lab}, spec: {${COMPUTE}}}
- {meta: {name: b, tenant: lab}, spec: {${COMPUTE}}}
tenant: {meta: {name: lab}, spec: {quota: {cpuMillis: 3000}}}`,
      'vm/b',
    ],
    [
      'the node selector of a new tenant',
      `virtualMachine:
  {meta: {name: a, tenant: lab}, spec: {${COMPUTE}, rules: {nodes: [sim-a-01]}}}
tenant: {meta: {name: lab}, spec: {nodeSelector: topology.kubernetes.io/rack=rack-c}}`,
      'cannot be placed',
    ],
    [
      'a misspelt reference',
      'storageClass: {meta: {name: gold}}\nvolume: {meta: {name: a}, spec: {sizeBytes: 1GiB, storageClass: glod}}',
      '"glod" does not exist',
    ],
    [
      'invalid cloud-config',
      `virtualMachine: {meta: {name: a}, spec: {${COMPUTE}, cloudInit: {userData: "#cloud-config\\na: b: c"}}}`,
      'YAML in line 2',
    ],
  ])(
    'refuses a manifest with or without --dry-run, and changes nothing: %s',
    async (_, manifest, problem) => {
      const before = await cluster.ok('export')
      const tried = await cluster.run('apply --dry-run', manifest)
      expect(tried.code).not.toBe(0)
      expect(tried.stderr).toContain(problem)
      expect(await cluster.run('apply', manifest)).toEqual(tried)
      expect(await cluster.ok('export')).toBe(before)
    },
  )

  it.each([
    ['--role viewer', `virtualMachine: {meta: {name: a}, spec: {${COMPUTE}}}`],
    ['--role admin --tenant shop', 'storageClass: {meta: {name: a}}'],
    ['--role admin --tenant shop', 'snapshot: {meta: {name: a}, spec: {volume: vault}}'],
  ])("checks the token's permissions in a dry run too: %s, %s", async (scope, manifest) => {
    const { token } = JSON.parse(
      await cluster.ok(`cluster token create --user ada ${scope} -o json`),
    )

    const tried = await cluster.run('apply --dry-run', manifest, token)
    expect(tried.code).not.toBe(0)
    expect(await cluster.run('apply', manifest, token)).toEqual(tried)
  })

  it("keeps a VM's MAC and IPv6 address when the VM takes over the IPv4 address of another VM", async () => {
    await cluster.ok(`vm create new ${SMALL} --network lan=10.1.0.50`)
    await cluster.ok(`vm create old ${SMALL} --network lan=10.1.0.51,52:54:00:00:00:01`)
    const [before] = (await cluster.show('vm', 'new')).status.interfaces
    await cluster.ok(
      'apply',
      `virtualMachines: [${withAddress('new', '10.1.0.51')}, ${withAddress('old', '10.1.0.52')}]`,
    )
    expect((await cluster.show('vm', 'new')).status.interfaces).toMatchObject([
      { macAddress: before.macAddress, ipAddresses: ['10.1.0.51', before.ipAddresses[1]] },
    ])
  })
})

describe('the update command', () => {
  it('changes a VM with a TPM, also after its storage class has changed', async () => {
    await cluster.ok('class create plain --replicas 1')
    await cluster.ok(
      `vm create tpm ${SMALL} --firmware uefi-secure-boot --tpm --disk 1GiB,class=plain`,
    )
    await cluster.ok('apply', 'storageClass: {meta: {name: plain}, spec: {pool: local}}')

    const { spec } = await cluster.show('vm', 'tpm')
    await cluster.ok('vm update tpm --cpu 2')
    expect((await cluster.show('vm', 'tpm')).spec).toEqual({
      ...spec,
      compute: { ...spec.compute, vcpus: 2 },
    })
  })

  it('changes disk buses, interface models and limits, and "keelson apply" can change them back', async () => {
    await cluster.ok('class create slow --replicas 1 --iops 500 --bandwidth 50MiB/s')
    const created = await cluster.run(
      `vm create legacy ${SMALL} --guest-os windows --disk 1GiB,class=slow,bus=sata --network lan,model=e1000e,limit=1Gbit/s`,
    )

    expect(created.stderr).toContain('Warning: VM "legacy" cannot live-migrate')
    expect(await cluster.ok('vm show legacy')).toMatch(/Windows.*sata.*e1000e +1 Gbit\/s/s)

    const specs = async () => [
      (await cluster.show('class', 'slow')).spec,
      (await cluster.show('vm', 'legacy')).spec,
    ]

    const before = await specs()

    expect(await cluster.ok('class update slow --bandwidth none')).toMatch(
      /each VM disk 500 IOPS$/m,
    )
    await cluster.ok(
      'vm update legacy --guest-os generic --disk-bus root=virtio --interface eth0,model=virtio,limit=none',
    )
    expect(await cluster.ok('vm show legacy')).not.toMatch(/Windows|sata|e1000e|Gbit/)
    await cluster.ok(
      'apply',
      `storageClass: {meta: {name: slow}, spec: {vmDiskLimits: {bytesPerSecond: 52428800}}}
virtualMachine:
  meta: {name: legacy}
  spec:
    compute: {guestOs: windows}
    disks: [{name: root, bus: sata}]
    interfaces: [{name: eth0, model: e1000e, limitBitsPerSecond: 1000000000}]`,
    )
    expect(await specs()).toEqual(before)
  })

  it.each([
    'storageClass: {meta: {name: old}, spec: {replication: {tieBreakerMode: TIE_BREAKER_MODE_NEVER}}}',
    'volume: {meta: {name: old}, spec: {sizeBytes: 1GiB, tieBreakerMode: TIE_BREAKER_MODE_NEVER}}',
  ])('accepts the obsolete tieBreakerMode without a lasting difference: %s', async (manifest) => {
    await cluster.ok('apply', manifest)
    expect(await cluster.ok('apply', manifest)).toContain('is as it should be')
  })

  it("gives a VM from a manifest the cluster's CPU model, and the manifest still matches afterwards", async () => {
    const manifest = `virtualMachine: {meta: {name: preset}, spec: {${COMPUTE}}}`
    await cluster.ok('cluster settings set vm.cpu-model=host-passthrough')
    await cluster.ok('apply', manifest)
    await cluster.ok('cluster settings set vm.cpu-model=host-model')
    expect(await cluster.ok('apply', manifest)).toContain('is as it should be')
    expect((await cluster.show('vm', 'preset')).spec.compute.cpuModel).toBe('host-passthrough')
  })

  it('keeps the gateway of a widened subnet, and can clear each list field of a network', async () => {
    const lists =
      '--dns 10.5.1.2 --ntp 10.5.1.3 --domain a.example --exclude 10.5.1.4 --route 10.9.0.0/16=10.5.1.9 --bridge bond0'

    await cluster.ok(
      `network create wide --physical wide --subnet 10.5.1.0/24 --subnet fd05::/64 ${lists} --vlan 7`,
    )
    await cluster.ok(
      `network update wide --subnet none --subnet 10.5.0.0/16 ${lists.replace(/ \w\S+/g, ' none')}`,
    )

    const { spec } = await cluster.show('network', 'wide')
    expect(spec.subnets).toEqual([
      { cidr: '10.5.0.0/16', gateway: '10.5.1.1', dhcp: { leaseSeconds: 3_600 } },
    ])
    expect(spec.bridgeMappings).toBeUndefined()
  })

  it('can clear the list fields of routers and security groups', async () => {
    await cluster.ok(`vm create web ${SMALL} --network lan`)
    await cluster.ok('router create edge --network lan --external-network public --floating-ip web')
    await cluster.ok('router update edge --network none --floating-ip none')
    expect((await cluster.show('router', 'edge')).spec).toEqual({ exit: { network: 'public' } })
    await cluster.ok('security-group create both --select a=b --in tcp:1 --out tcp:2')
    await cluster.ok('security-group update both --in none')
    expect((await cluster.show('security-group', 'both')).spec.rules).toMatchObject([
      { fromPort: 2 },
    ])
  })

  it('keeps the mode of a bond whose links change, and can clear the list fields of a bridge', async () => {
    await cluster.ok(
      'bridge create br --node sim-a-01 --port e0 --bond b=e1,e2 --bond-mode balance-tcp --no-wait',
    )

    const [bond] = (await cluster.show('bridge', 'br')).spec.bonds
    await cluster.ok('bridge update br --bond b=e1,e3 --no-wait')
    expect((await cluster.show('bridge', 'br')).spec.bonds).toEqual([
      { ...bond, links: ['e1', 'e3'] },
    ])
    await cluster.ok('bridge update br --bond none --port none --no-wait')
    expect(Object.keys((await cluster.show('bridge', 'br')).spec)).toEqual(['node', 'datapath'])
  })
})

describe('a repeated create request', () => {
  it('creates no duplicate within one tenant, but creates a separate object for another tenant', async () => {
    for (const line of [
      'security-group create twice --in tcp:22',
      'network create twice --subnet 10.7.0.0/24',
      'router create twice --network twice',
      'load-balancer create twice --router twice --network twice --port tcp:80',
      'volume create twice --size 1GiB',
      `vm create twice ${SMALL}`,
    ]) {
      await cluster.ok(`${line} --tenant bank`)
      await cluster.ok(`${line} --tenant bank`)
      for (const other of [line, `${line} --tenant shop`]) await cluster.ok(other)
      const [noun] = line.split(' ')
      expect(await cluster.ok(`${noun} list --match twice -o name`)).toBe(
        `${noun}/bank/twice\n${noun}/shop/twice\n${noun}/twice\n`,
      )
    }
  })

  it('fails if it omits an optional field that the first request set', async () => {
    await cluster.ok('network create named --subnet 10.8.0.0/24 --names a.example')
    const { stderr } = await cluster.run('network create named --subnet 10.8.0.0/24')
    expect(stderr).toContain('domain is "a.example"')
  })
})
