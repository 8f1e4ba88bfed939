/** The flags that set and change a load balancer's spec. */
import { type LoadBalancerPort, type LoadBalancerSpec, TrafficProtocol } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { optionalToggle, repeated, text, toggle } from '../../verb/index.ts'

const PROTOCOLS = new Map([
  ['tcp', TrafficProtocol.TRAFFIC_PROTOCOL_TCP],
  ['udp', TrafficProtocol.TRAFFIC_PROTOCOL_UDP],
])

/** Flags of both `create` and `update`. */
export const specFlags = {
  router: text('name', "router that connects the backend VMs' networks", { complete: 'router' }),
  network: text('name', "network of the virtual IP (default: the router's external network)", {
    complete: 'network',
  }),
  address: text('ip', 'virtual IP (default: the next free address)'),
  ipv6: toggle('allocate an IPv6 virtual IP; an external one comes from a routed prefix'),
  select: text('selector', 'label selector for the backend VMs (default: all VMs of the tenant)'),
  port: repeated(
    'protocol:port[=target]',
    'port to balance, such as tcp:443=8443; target is the backend port (default: the same ' +
      'port); may be repeated',
    parsePort,
  ),
  check: optionalToggle('disable backend health checks; --check enables them'),
}

/** A load balancer without anything. */
export const EMPTY_SPEC: LoadBalancerSpec = {
  router: '',
  network: '',
  address: '',
  machineSelector: '',
  ports: [],
  unchecked: false,
}

/** What the flags give. */
export interface SpecValues {
  readonly router: string | undefined
  readonly network: string | undefined
  readonly address: string | undefined
  readonly ipv6: boolean
  readonly select: string | undefined
  readonly port: readonly LoadBalancerPort[]
  readonly check: boolean | undefined
}

/** The spec with what the flags say changed. Raises INVALID_ARGUMENT for what is missing. */
export function changedSpec(spec: LoadBalancerSpec, flags: SpecValues): LoadBalancerSpec {
  const next = {
    router: flags.router ?? spec.router,
    network: flags.network ?? spec.network,
    address: flags.address ?? spec.address,
    ipv6: flags.ipv6 || spec.ipv6,
    machineSelector: flags.select ?? spec.machineSelector,
    ports: flags.port.length > 0 ? [...flags.port] : spec.ports,
    unchecked: flags.check === undefined ? spec.unchecked : !flags.check,
  }
  if (next.router === '') {
    throw usageError("--router is missing: specify the router of the backend VMs' networks")
  }

  if (next.ports.length === 0) throw usageError('--port is missing, such as --port tcp:443')
  return next
}

function parsePort(value: string): LoadBalancerPort {
  const [, name = '', port = '', target = port] =
    /^([a-z]+):(\d{1,5})(?:=(\d{1,5}))?$/.exec(value) ?? []

  const protocol = PROTOCOLS.get(name)
  if (protocol === undefined) {
    throw usageError(`"${value}" must have the form tcp:443 or udp:53=5353`)
  }

  return { protocol, port: Number(port), targetPort: Number(target) }
}
