import {
  type CreateNetworkRequest,
  type DeepPartial,
  Network,
  NetworkKind,
  NetworkPhase,
  type NetworkSpec,
  type UpdateNetworkRequest,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

const { NETWORK_KIND_FLAT, NETWORK_KIND_GENEVE, NETWORK_KIND_VLAN } = NetworkKind
const { NETWORK_PHASE_DEGRADED, NETWORK_PHASE_READY } = NetworkPhase

let cluster: FakeCluster
/** Specs as they were asked for. */
let asked: NetworkSpec[]

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

const LAN: DeepPartial<NetworkSpec> = {
  kind: NETWORK_KIND_GENEVE,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', dhcp: { leaseSeconds: 60 } }],
}

function network(
  spec: DeepPartial<NetworkSpec>,
  phase: NetworkPhase = NETWORK_PHASE_READY,
): Network {
  return Network.fromPartial({
    meta: { name: 'lan', uid: 'u', resourceVersion: 7n },
    spec,
    status: {
      phase,
      vni: 5,
      mtuBytes: 1442,
      portCount: 2,
      reachableNodeCount: 3,
      nodes: [{ node: 'n1', bridge: 'br-keelson', ready: false, message: 'no OVN' }],
      subnets: [{ cidr: '10.1.0.0/24', totalAddresses: 253n, usedAddresses: 2n }],
      conditions: [{ type: 'Ready', message: 'n1: no OVN' }],
    },
  })
}

beforeEach(() => {
  asked = []

  const answer = ({ spec }: CreateNetworkRequest | UpdateNetworkRequest) => {
    asked.push(spec!)
    return { network: network(spec!) }
  }

  cluster.services = {
    networks: {
      createNetwork: async (request) => answer(request),
      updateNetwork: async (request) => answer(request),
      getNetwork: async () => ({ network: network(LAN) }),
    },
  }
})

describe('network create', () => {
  it('enables DHCP on an overlay network, and reserves the first address for a router', async () => {
    const { stdout } = await cluster.run(
      'network create lan --subnet 10.1.0.0/24 --subnet fd00::/64 --dns 10.1.0.2 --share',
    )

    expect(asked).toMatchObject([
      {
        kind: NETWORK_KIND_GENEVE,
        sharedWithChildren: true,
        isolatePorts: false,
        subnets: [
          { cidr: '10.1.0.0/24', gateway: '10.1.0.1', dhcp: { dnsServers: ['10.1.0.2'] } },
          { cidr: 'fd00::/64', gateway: 'fd00::1', dhcp: { dnsServers: [] } },
        ],
      },
    ])
    expect(stdout).toMatch(/^lan +Ready +Geneve +5 +10.1.0.0\/24,fd00::\/64 +2\/253 +1 +2 /m)
  })

  it.each([
    ['192.0.2.0/24', '192.0.2.1'],
    ['192.0.2.128/25', '192.0.2.129'],
    ['fd00:5::/64', 'fd00:5::1'],
    ['fd00::f0/124', 'fd00::f1'],
  ])('uses the first address of %s as the gateway', async (cidr, gateway) => {
    await cluster.run(`network create out --physical public --subnet ${cidr}`)
    expect(asked).toMatchObject([{ kind: NETWORK_KIND_FLAT, subnets: [{ gateway }] }])
  })

  it('sends the VLAN ID and the bridge mappings', async () => {
    const line = 'network create out --physical public --bridge br-a:rack=a --bridge br-public'
    await cluster.run(`${line} --vlan 100 --subnet 192.0.2.0/24 --gateway none --no-dhcp`)
    await cluster.run(`${line} --vlan auto`)
    expect(asked).toMatchObject([
      {
        kind: NETWORK_KIND_VLAN,
        vlanId: 100,
        physicalNetwork: 'public',
        bridgeMappings: [
          { bridge: 'br-a', nodeSelector: 'rack=a' },
          { bridge: 'br-public', nodeSelector: '' },
        ],
        subnets: [{ gateway: '', dhcp: undefined }],
      },
      { kind: NETWORK_KIND_VLAN, vlanId: 0 },
    ])
  })

  it.each([
    ['--vlan 100', 'requires --physical'],
    ['--physical a --vlan 4095', 'from 1 to 4094'],
    ['--physical a --vni 7', 'applies only to'],
    ['--bridge br-a', 'requires a physical network'],
    ['--subnet lan', '"lan" is not a network such as'],
    ['--subnet 10.1.0.0/24 --dns fd00::2', 'no IPv6 --subnet for fd00::2'],
    ['--subnet 10.1.0.0/24 --gateway router', '"router" is not an IP address'],
    ['--subnet 10.1.0.0/24 --no-dhcp --domain a.example', 'with DHCP options such as servers'],
    ['--subnet 10.1.0.0/24 --route 10.2.0.0/16', 'have the form 10.30.0.0/16=10.1.0.9'],
  ])('refuses the flags %s with a usage error', async (flags, message) => {
    const { code, stderr } = await cluster.run(`network create lan ${flags}`)
    expect([code, stderr, asked]).toEqual([2, expect.stringContaining(message), []])
  })
})

describe('network update', () => {
  it.each([
    ['--dns 10.1.0.2', { subnets: [{ dhcp: { leaseSeconds: 60, dnsServers: ['10.1.0.2'] } }] }],
    ['--subnet 10.1.0.0/16', { subnets: [{ cidr: '10.1.0.0/16', gateway: '10.1.0.1' }] }],
    ['--subnet 10.2.0.0/24', { subnets: [{ cidr: '10.2.0.0/24', gateway: '10.2.0.1' }] }],
    ['--subnet fd00::/64', { subnets: [{ cidr: '10.1.0.0/24' }, { cidr: 'fd00::/64' }] }],
    ['--gateway none --no-dhcp', { subnets: [{ gateway: '', dhcp: undefined }] }],
    ['--exclude 10.1.0.9 --isolate', { isolatePorts: true, subnets: [{ cidr: '10.1.0.0/24' }] }],
  ])('with the flags %s changes only the given fields', async (flags, spec) => {
    expect(await cluster.run(`network update lan ${flags}`)).toMatchObject({ code: 0 })
    expect(asked).toMatchObject([spec])
  })
})

it('"network port list" lists the ports of every page, with node, MAC address, IP addresses and port ID', async () => {
  const port = { interface: 'eth0', node: 'n1', macAddress: '02:00:00:00:00:01', id: 'p1' }
  cluster.services.networks = {
    listNetworkPorts: async ({ pageToken }) => ({
      ports: [{ ...port, virtualMachine: pageToken || 'db', ipAddresses: ['10.1.0.2', 'fd00::1'] }],
      nextPageToken: pageToken === '' ? 'web' : '',
      resourceVersion: 7n,
    }),
  }

  const { stdout } = await cluster.run('network port list lan')
  expect(stdout).toMatch(/^db\/eth0 +n1 +02:00:00:00:00:01 +10.1.0.2,fd00::1 +p1 .*\nweb\/eth0 /m)

  const { ports } = JSON.parse((await cluster.run('network port list lan -o json')).stdout)
  expect(ports).toMatchObject([{ virtualMachine: 'db' }, { virtualMachine: 'web' }])
})

it('"network show" prints the subnet and DHCP settings, and the errors that nodes report', async () => {
  const { stdout } = await cluster.run('network show lan')
  expect(stdout).toMatch(/10.1.0.0\/24 +10.1.0.1 +2\/253 +- +yes +60s/)
  expect(stdout).toMatch(/n1 +br-keelson +no +no OVN/)
})

describe('network wait', () => {
  it('prints node errors, and returns when the network is ready on every node', async () => {
    const phases = [NETWORK_PHASE_DEGRADED, NETWORK_PHASE_DEGRADED, NETWORK_PHASE_READY]
    cluster.services.networks = {
      getNetwork: async () => ({ network: network(LAN, phases.shift()) }),
    }

    const { code, stderr, stdout } = await cluster.run('network wait lan')
    expect([code, stderr]).toEqual([0, expect.stringContaining('n1: no OVN; still waiting')])
    expect(stdout).toMatch(/^lan +Ready/m)
  })

  it('succeeds for a deleted network if --for deleted is given, and fails otherwise', async () => {
    cluster.services.networks = {
      async getNetwork() {
        throw new KeelsonError('NOT_FOUND', 'network "lan" does not exist')
      },
    }
    expect(await cluster.run('network wait lan --for deleted')).toMatchObject({
      code: 0,
      stdout: 'network/lan is gone\n',
    })
    expect(await cluster.run('network wait lan')).not.toMatchObject({ code: 0 })
  })
})

describe('network explain', () => {
  const steps = [{ subject: 'node/n1', passes: true, message: 'web is plugged into "lan"' }]
  let packets: object[]
  beforeEach(() => {
    packets = []
    cluster.services.networks = {
      async tracePackets(request) {
        packets.push({ ...request })
        const last = { subject: 'router/edge', passes: false, message: 'it has no way out' }
        const arrives = request.port === 5432
        return { arrives, steps: arrives ? steps : [...steps, last] }
      },
    }
  })

  it('shows why packets are allowed', async () => {
    const { code, stdout } = await cluster.run('network explain web db --port tcp:5432')
    expect([code, packets]).toEqual([0, [{ from: 'web', to: 'db', protocol: 2, port: 5432 }]])
    expect(stdout).toMatch(/^yes +node\/n1 +web is plugged into "lan"/m)
  })

  it('shows why packets are dropped, and exits with 6', async () => {
    const { code, stderr, stdout } = await cluster.run('network explain web 192.0.2.1')
    expect([code, packets]).toMatchObject([6, [{ protocol: 1, port: 0 }]])
    expect(stdout).toMatch(/^no +router\/edge +it has no way out/m)
    expect(stderr).toContain('packets from web do not reach 192.0.2.1')
  })
})
