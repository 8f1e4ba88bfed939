/**
 * Stands in for machines that are only placed: a namespace on the host of each, plugged in as
 * whoever runs a machine does it. To all who call it by TCP it says who it is, and where.
 */
import type { LabCluster } from '../cluster.ts'
import type { LabHost } from '../index.ts'

/** A port as `keelson network port list` tells it. */
export interface Port {
  readonly virtualMachine: string
  readonly node: string
  readonly id: string
  readonly macAddress: string
  readonly ipAddresses: readonly string[]
}

/** What a series of calls has found. */
export interface Calls {
  /** Who answered, in the order of the first answer of each. */
  readonly answered: readonly string[]
  /** Longest time without an answer. */
  readonly gapMs: number
}

const SERVE = '/usr/local/bin/lab-serve'
const CALL = '/usr/local/bin/lab-call'
/** Several packets of full size follow the name, so that too large ones are noticed. */
const REST_BYTES = 8_000

const SERVE_SCRIPT = `#!/usr/bin/perl
# lab-serve NAME
use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalPort => 80, Listen => 64, ReuseAddr => 1) or die $!;
while (1) {
  my $client = $server->accept or next;
  print $client "$ARGV[0]\\n", "-" x ${REST_BYTES};
  close $client;
}
`

const CALL_SCRIPT = `#!/usr/bin/perl
# lab-call ADDRESS SECONDS [again]: prints the time since boot and who answers.
use IO::Select;
use IO::Socket::INET;
my ($address, $seconds, $again) = @ARGV;
$| = 1;
do {
  my $said = call();
  open my $uptime, '<', '/proc/uptime';
  print((split ' ', <$uptime>)[0], " $1\\n") if $said =~ /^(.*)\\n-{${REST_BYTES}}$/;
  exit !$1 unless $again;
  select undef, undef, undef, 0.02;
} while (1);

sub call {
  my $server = IO::Socket::INET->new(PeerAddr => $address, PeerPort => 80, Timeout => $seconds)
    or return '';
  my ($said, $ready) = ('', IO::Select->new($server));
  1 while $ready->can_read($seconds) && sysread $server, $said, 65536, length $said;
  return $said;
}
`

/** All ports of a network, by the names of their machines. */
export async function portsOf(
  cluster: LabCluster,
  network: string,
): Promise<Readonly<Record<string, Port>>> {
  const { ports } = await cluster.ask('network', 'port', 'list', network)
  return Object.fromEntries(ports.map((port: Port) => [port.virtualMachine, port]))
}

/** Plugs the machine of a port in on a host. */
export async function plugIn(host: LabHost, port: Port): Promise<void> {
  const { id, ipAddresses, macAddress, virtualMachine: name } = port
  await host.write(SERVE, SERVE_SCRIPT)
  await host.write(CALL, CALL_SCRIPT)
  await host.ok(`set -e
    ip netns add ${name}
    ip link add tap-${name} type veth peer name eth0 netns ${name}
    ip -n ${name} link set eth0 address ${macAddress} mtu 1442 up
    ip -n ${name} address add ${ipAddresses[0]}/24 dev eth0
    ip link set tap-${name} up
    ovs-vsctl --may-exist add-port br-keelson tap-${name} \\
      -- set Interface tap-${name} external_ids:iface-id=${id}
    ip netns exec ${name} perl ${SERVE} '${name} on ${host.name}' </dev/null >/dev/null 2>&1 &`)
}

/** Cuts a machine off from its host, or connects it again, when the clock of the host says so. */
export function connectAt(
  host: LabHost,
  { virtualMachine: name }: Port,
  state: 'up' | 'down',
  seconds: number,
): Promise<string> {
  const wait = `perl -MTime::HiRes=time,sleep -e 'my $s = ${seconds} - time; sleep $s if $s > 0'`
  return host.ok(`${wait}; ip -n ${name} link set eth0 ${state}`)
}

/** Takes it away again. */
export async function unplug(host: LabHost, { virtualMachine: name }: Port): Promise<void> {
  await host.ok(`
    ovs-vsctl del-port tap-${name} && ip link del tap-${name}
    ip netns pids ${name} | xargs kill && ip netns del ${name}`)
}

/** Connects from a stand-in VM to an address. Returns the responder's name, or "" if none. */
export async function ask(host: LabHost, machine: string, address: string): Promise<string> {
  const { stdout } = await host.sh(`ip netns exec ${machine} perl ${CALL} ${address} 5`)
  return stdout.trim().replace(/^\S+ /, '')
}

/** Calls an address without a pause while something happens there, until `last` answers. */
export async function callDuring(
  host: LabHost,
  machine: string,
  address: string,
  last: string,
  happen: () => Promise<unknown>,
): Promise<Calls> {
  const file = `/run/calls-${machine}`
  await host.ok(`
    ip netns exec ${machine} perl ${CALL} ${address} 0.3 again </dev/null >${file} 2>&1 &
    echo $! >${file}.pid`)
  await host.waitFor(`test -s ${file}`)
  await happen()
  await host.waitFor(`tail -n 1 ${file} | grep -q ' ${last}$'`)

  const told = await host.ok(`kill $(<${file}.pid); cat ${file}`)
  const calls = told.split('\n').map((line) => line.split(/ (.*)/) as [string, string])
  const times = calls.map(([seconds]) => Number(seconds) * 1_000)
  const gaps = times.slice(1).map((time, index) => time - times[index]!)
  return { answered: [...new Set(calls.map(([, name]) => name))], gapMs: Math.max(...gaps) }
}
