/**
 * Finds closed ports and MTU mismatches before anything is installed: new servers listen on
 * Keelson's ports for a moment, and the others connect. Every Debian system has Perl.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { PassThrough } from 'node:stream'
import { inParallel, type NamedHost, type Report } from '../host/index.ts'
import { controlPortsOf, NODE_PORTS, TUNNEL_PORT } from './checks.ts'
import type { Server } from './connect.ts'
import { linkWith, type Planned } from './plan-server.ts'

const API_PORT = 7443
const TIMEOUT_SECONDS = 8
const UDP_HEADER_BYTES = 28

/** An encrypting node sends nothing to these outside its tunnel. */
const TUNNELED_PORTS = ['tcp/7000', 'udp/6091']

/** A server with the endpoints that the others must reach. */
interface Target extends Planned<Server> {
  readonly endpoints: readonly string[]
}

/** Answers on each "address/protocol/port" until its input ends. */
const LISTEN = String.raw`
  use IO::Socket::INET; use IO::Select;
  my $all = IO::Select->new(\*STDIN);
  for (@ARGV) {
    my ($address, $protocol, $port) = split "/";
    my @tcp = $protocol eq "tcp" ? (Listen => 128, ReuseAddr => 1) : ();
    my $socket = IO::Socket::INET->new(LocalAddr => "$address:$port", Proto => $protocol, @tcp);
    $all->add($socket) if $socket;
  }
  $| = 1; print "listening\n"; alarm 300;
  while (my ($socket) = $all->can_read) {
    exit if fileno($socket) == 0;
    if ($socket->socktype == SOCK_STREAM) { $socket->accept; next }
    my $peer = recv $socket, my $data, 65536, 0;
    send $socket, "ok", 0, $peer;
  }`

/** Prints each "address/protocol/port[/bytes]" that does not answer. */
const PROBE = String.raw`
  use IO::Socket::INET; use IO::Select;
  sub answers {
    my ($address, $protocol, $port, $bytes) = split "/", shift;
    my $socket = IO::Socket::INET->new(
      PeerAddr => "$address:$port", Proto => $protocol, Timeout => ${TIMEOUT_SECONDS}) or return 0;
    return 1 if $protocol eq "tcp";
    for (1 .. ${TIMEOUT_SECONDS}) {
      send $socket, "x" x ($bytes || 1), 0;
      return 1 if IO::Select->new($socket)->can_read(1) && sysread $socket, my $data, 2;
    }
    return 0;
  }
  for my $target (@ARGV) { next if fork; print "$target\n" unless answers $target; exit }
  1 while wait > 0;`

/** The ports that a server does not use yet. A recorded role has passed this check before. */
function endpointsOf({ plan, survey }: Planned, isEncrypted: boolean): string[] {
  const nodePorts = isEncrypted
    ? [...NODE_PORTS.filter((port) => !TUNNELED_PORTS.includes(port)), TUNNEL_PORT]
    : NODE_PORTS

  const on = (address: string, ports: readonly string[]): string[] =>
    ports.filter((port) => !survey.listening.includes(port)).map((port) => `${address}/${port}`)

  return [
    ...on(plan.address, survey.record?.server.role === plan.role ? [] : controlPortsOf(plan)),
    ...on(plan.replicationAddress, survey.record ? [] : nodePorts),
  ]
}

/**
 * Tests the ports between all pairs of servers and from the cluster's existing `nodes`, and the API
 * port from this workstation.
 */
export async function checkConnectivity(
  planned: readonly Planned<Server>[],
  isEncrypted: boolean,
  report: Report,
  nodes: readonly NamedHost[] = [],
): Promise<void> {
  const servers = planned.filter(({ plan }) => plan.address && plan.replicationAddress)
  const targets = servers
    .map((server): Target => ({ ...server, endpoints: endpointsOf(server, isEncrypted) }))
    .filter(({ endpoints }) => endpoints.length > 0)

  await using listeners = new AsyncDisposableStack()
  await Promise.all(targets.map((target) => listen(target, target.endpoints, listeners)))
  await Promise.all([
    ...servers.map((source) =>
      probe(
        source,
        targets.filter((one) => one.ssh !== source.ssh),
        mtuOf(source),
        report,
      ),
    ),
    ...nodes.map((node) => probe(node, targets, Math.max(...targets.map(mtuOf)), report)),
    ...targets.map((target) => probeApi(target, report)),
  ])
}

/** Tests that all servers reach each other's endpoints, given as "address/protocol/port". */
export async function checkEndpoints<S extends NamedHost>(
  servers: readonly S[],
  endpointsOn: (server: S) => readonly string[],
  report: Report,
): Promise<void> {
  for (const target of servers) {
    const endpoints = endpointsOn(target)
    if (endpoints.length === 0) continue

    await using listeners = new AsyncDisposableStack()
    await listen(target, endpoints, listeners)

    await inParallel(
      servers.filter((one) => one !== target),
      async ({ host, name }) => {
        const failed = await host.run(`perl -e '${PROBE}' ${endpoints.join(' ')}`)
        const closed = failed.match(/(tcp|udp)\/\d+/g)?.sort()
        if (closed) {
          report.fail(
            name,
            `cannot reach ${target.name} on ${closed.join(', ')}; check the firewalls`,
          )
        }
      },
    )
  }
}

async function listen(
  server: NamedHost,
  endpoints: readonly string[],
  listeners: AsyncDisposableStack,
): Promise<void> {
  const input = new PassThrough()
  const ready = Promise.withResolvers<string>()
  const script = `perl -e '${LISTEN}' ${endpoints.join(' ')}`
  const ended = server.host.run(script, { input, onLine: ready.resolve }).catch(ready.reject)
  listeners.defer(async () => {
    input.end()
    await ended
  })
  await ready.promise
}

function mtuOf(server: Planned): number {
  return Math.min(linkWith(server, server.plan.replicationAddress)?.mtuBytes ?? 1500, 9216)
}

async function probe(
  source: NamedHost,
  targets: readonly Target[],
  mtuBytes: number,
  report: Report,
): Promise<void> {
  if (targets.length === 0) return

  const fullSize = (endpoint: string): string => `${endpoint}/${mtuBytes - UDP_HEADER_BYTES}`
  const endpoints = targets.flatMap((target) => target.endpoints)
  const probes = [...endpoints, ...endpoints.filter((one) => one.includes('/udp/')).map(fullSize)]

  const script = `perl -e '${PROBE}' ${probes.join(' ')}`
  const failed = (await source.host.run(script)).split('\n')
  for (const target of targets) {
    const own = target.endpoints
    const closed = own.filter((one) => failed.includes(one)).map((one) => one.replace(/^.*?\//, ''))
    if (closed.length > 0) {
      report.fail(
        source.name,
        `cannot reach ${target.name} on ${closed.join(', ')}; check the firewalls`,
      )
    } else if (own.some((one) => failed.includes(fullSize(one)))) {
      report.fail(
        source.name,
        `packets of ${mtuBytes} bytes do not reach ${target.name}; check the MTU of the interfaces and switches`,
      )
    }
  }
}

async function probeApi(server: Target, report: Report): Promise<void> {
  const { address, role } = server.plan
  if (role !== 'coordinator' || !server.endpoints.includes(`${address}/tcp/${API_PORT}`)) return

  const socket = connect(API_PORT, address)
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(TIMEOUT_SECONDS * 1_000) })
  } catch {
    report.fail(
      server.name,
      `this computer cannot reach ${address}:${API_PORT}, which the CLI uses directly, without a jump host; open the port, pass another --cluster-network, or run the CLI in that network`,
    )
  } finally {
    socket.destroy()
  }
}
