/**
 * Golden script verbs for networks:
 *
 *     network create | update lan --subnet 10.1.0.0/29,fd00::/64 [--gateway 10.1.0.1]
 *         [--excluded 10.1.0.2] [--vni 7] [--tenant shop] [--shared] [--domain shop.internal]
 *         [--vlan 100 --physical public [--bridge br-public]]
 *     network delete lan
 *     network tell                      notifies nodes of changes, as the controller does
 *     network ports lan
 *     router create | update edge --networks lan,back [--exit out [--floating web=192.0.2.9,db]]
 *         [--peers other]
 *     router delete edge
 *     router silent edge a1 [10.1.0.2:80 …]   a1 gets no answer there, and is done with the rest
 *     balancer create | update web --router edge [--network lan] [--address 10.1.0.9]
 *         --select tier=web --ports tcp:80=8080
 *     balancer delete web | balancer show web
 *     router exits                      moves lost exits to other nodes, as the controller does
 *     trace web db|10.0.0.9 [--port tcp:80]   whether packets arrive, and their path
 *     links a1 br-ex eth0               a node's bridges and links
 *     group create | update web --select tier=web --rules in:tcp:80,in:any::web,out:any::10.0.0.0/8
 *     group delete web
 */

import type {
  HardwareSection,
  LoadBalancerSpec,
  NetworkSpec,
  RouterSpec,
  SecurityGroupSpec,
  SecurityRule,
} from '@keelson/shared/model'
import type { ScriptCommand } from '@keelson/shared/testing'
import {
  admitNetworkSpec,
  admitRouterSpec,
  backendVms,
  routersNeedingFailover,
  tracePackets,
} from '../kinds/index.ts'
import { admitLoadBalancerSpec } from '../kinds/networks/load-balancer/resource.ts'
import { routers } from '../kinds/networks/router/resource.ts'
import { admitSecurityGroupSpec } from '../kinds/networks/security-group/resource.ts'
import { convergedReport } from './agent-model.ts'
import { pendingAssignments } from './assignments.ts'
import { list, pairs, submit, type Verb } from './script-tools.ts'

export const NETWORK_VERBS: Readonly<Record<string, Verb>> = {
  'network create': (world, { flag, has }, [name = '']) => {
    const tenant = flag('tenant')
    const fields = { name, labels: {}, spec: specOf(flag, has), ...(tenant && { tenant }) }
    return submit(world, 'CreateNetwork', name, fields)
  },
  'network update': (world, { flag, has }, [name = '']) =>
    submit(world, 'UpdateNetwork', name, {
      name,
      spec: specOf(flag, has),
      removeLabels: [],
      expectedResourceVersion: 0,
      setLabels: pairs(list(flag('labels'))),
    }),
  'network delete': (world, _command, [name = '']) =>
    submit(world, 'DeleteNetwork', name, { name }),
  'network tell': (world) =>
    submit(world, 'TellCarriers', 'hosts', { carriers: pendingAssignments(world.state) }),
  'network ports': ({ state }, _command, [name = '']) =>
    [...state.plugged.of(name).ports.values()]
      .map(({ interface: nic, ipAddresses, key, macAddress, machine, node }) =>
        [key, `${machine}/${nic}`, node || '-', macAddress, ...ipAddresses].join(' '),
      )
      .join('\n') || 'none',

  'router create': (world, { flag }, [name = '']) =>
    submit(world, 'CreateRouter', name, {
      name,
      labels: {},
      spec: routerOf(flag),
      ...ownerOf(flag('tenant')),
    }),
  'router update': (world, { flag }, [name = '']) =>
    submit(world, 'UpdateRouter', name, {
      name,
      spec: routerOf(flag),
      expectedResourceVersion: 0,
    }),
  'router delete': (world, _command, [name = '']) => submit(world, 'DeleteRouter', name, { name }),
  'router silent'(world, _command, [name = '', node = '', ...silent]) {
    const { uid } = world.state.table('router').get(name)!.meta
    const report = convergedReport(world.state, node)
    const items = (report.items ?? []).map((item) =>
      item.uid === uid ? { ...item, status: { silent } } : item,
    )

    return submit(world, 'RecordObserved', node, { node, observed: { ...report, items } })
  },
  'router show'({ state }, _command, [name = '']) {
    const router = state.table('router').get(name)!
    const { status } = routers.present!(router, { state, presence: () => undefined })
    return `${status.phase}: ${status.message}`
  },
  'router exits': (world) =>
    submit(world, 'MoveRouterExits', 'exits', { routers: routersNeedingFailover(world.state) }),
  'balancer create': (world, { flag }, [name = '']) =>
    submit(world, 'CreateLoadBalancer', name, {
      name,
      labels: {},
      spec: balancerOf(flag),
      ...ownerOf(flag('tenant')),
    }),
  'balancer update': (world, { flag }, [name = '']) =>
    submit(world, 'UpdateLoadBalancer', name, {
      name,
      spec: balancerOf(flag),
      expectedResourceVersion: 0,
    }),
  'balancer delete': (world, _command, [name = '']) =>
    submit(world, 'DeleteLoadBalancer', name, { name }),
  'balancer show': ({ state }, _command, [name = '']) => {
    const balancer = state.table('loadBalancer').get(name)!
    const vms = backendVms(state, balancer).map(
      (one) => `  ${one.name} ${one.address}${one.message && `: ${one.message}`}`,
    )

    return [balancer.status.address, ...vms].join('\n')
  },
  trace({ state }, { flag }, [from = '', to = '']) {
    const [protocol = 'any', port = '0'] = flag('port')?.split(':') ?? []
    const packets = { protocol: PROTOCOLS[protocol as keyof typeof PROTOCOLS], port: Number(port) }
    const { arrives, steps } = tracePackets(state, { from, to, ...packets })
    const lines = steps.map((one) => `  ${one.passes ? '+' : '-'} ${one.subject}: ${one.message}`)
    return [arrives ? 'arrives' : 'does not arrive', ...lines].join('\n')
  },
  links(world, _command, [node = '', ...names]) {
    const meta = { name: 'nics', sha256: names.join(), collectMs: 1, status: 'OK', gaps: [] }
    const facts = { links: names.map((name) => ({ name })) }
    const section = { name: 'nics', meta: { ...meta, collectedAt: world.now() }, facts }
    const sections = [section as unknown as HardwareSection]
    return submit(world, 'RecordInventory', node, { node, sections })
  },
  'group create': (world, { flag }, [name = '']) =>
    submit(world, 'CreateSecurityGroup', name, {
      name,
      labels: {},
      spec: groupOf(flag),
      ...ownerOf(flag('tenant')),
    }),
  'group update': (world, { flag }, [name = '']) =>
    submit(world, 'UpdateSecurityGroup', name, {
      name,
      spec: groupOf(flag),
      expectedResourceVersion: 0,
    }),
  'group delete': (world, _command, [name = '']) =>
    submit(world, 'DeleteSecurityGroup', name, { name }),
}

const ownerOf = (tenant: string | undefined) => (tenant === undefined ? {} : { tenant })

function routerOf(flag: ScriptCommand['flag']): RouterSpec {
  const network = flag('exit')
  const floatingAddresses = list(flag('floating')).map((one) => {
    const [virtualMachine = '', address = ''] = one.split('=')
    return { virtualMachine, address }
  })

  const exit =
    network === undefined ? {} : { exit: { network, keepSources: false, floatingAddresses } }

  const peers = list(flag('peers'))
  return admitRouterSpec({ networks: list(flag('networks')), ...exit, peers })
}

function balancerOf(flag: ScriptCommand['flag']): LoadBalancerSpec {
  const ports = list(flag('ports')).map((text) => {
    const [, name = 'any', port, target = 0] = /^(\w+):(\d+)(?:=(\d+))?$/.exec(text) ?? []
    const protocol = PROTOCOLS[name as keyof typeof PROTOCOLS]
    return { protocol, port: Number(port), targetPort: Number(target) }
  })

  return admitLoadBalancerSpec({
    router: flag('router') ?? '',
    network: flag('network') ?? '',
    ports,
    address: flag('address') ?? '',
    machineSelector: flag('select') ?? '',
    unchecked: flag('ports')?.includes('udp') ?? false,
  })
}

const PROTOCOLS = { any: 'Any', tcp: 'Tcp', udp: 'Udp', icmp: 'Icmp' } as const

function groupOf(flag: ScriptCommand['flag']): SecurityGroupSpec {
  const rules = list(flag('rules')).map((text): SecurityRule => {
    const [way, protocol, ports = '', peer = ''] = text.split(':')
    const [fromPort = 0, toPort = 0] = ports.split('-').map(Number)
    const isAddress = peer.includes('/')
    return {
      direction: way === 'out' ? 'Egress' : 'Ingress',
      protocol: PROTOCOLS[protocol as keyof typeof PROTOCOLS],
      fromPort,
      toPort,
      cidrs: isAddress ? [peer] : [],
      groups: isAddress || peer === '' ? [] : [peer],
    }
  })

  return admitSecurityGroupSpec({ machineSelector: flag('select') ?? '', rules })
}

function specOf(flag: ScriptCommand['flag'], has: ScriptCommand['has']): NetworkSpec {
  const physicalNetwork = flag('physical') ?? ''
  const bridge = flag('bridge')
  const tunnelOrVlan = flag('vlan') === undefined ? 'Flat' : 'Vlan'
  return admitNetworkSpec({
    kind: physicalNetwork === '' ? 'Geneve' : tunnelOrVlan,
    vni: Number(flag('vni') ?? 0),
    vlanId: Number(flag('vlan') ?? 0),
    physicalNetwork,
    bridgeMappings: bridge === undefined ? [] : [{ nodeSelector: '', bridge }],
    subnets: list(flag('subnet')).map((cidr, index) => ({
      cidr,
      gateway: index === 0 ? (flag('gateway') ?? '') : '',
      excludedRanges: index === 0 ? list(flag('excluded')) : [],
    })),
    mtuBytes: 0,
    allowSpoofing: false,
    isolatePorts: false,
    sharedWithChildren: has('shared'),
    domain: flag('domain') ?? '',
  })
}
