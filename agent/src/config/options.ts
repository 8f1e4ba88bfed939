/**
 * Parses the flags and environment variables of keelson-agent. Secrets come from files or the
 * environment, never from the command line, which every local user can read.
 */
import { createHash } from 'node:crypto'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { defineProgram, helpOf, parseFlags, repeated } from '@keelson/shared/flags'
import type { LogLevel } from '@keelson/shared/logging'
import { checkLabels, checkName, nodeNameOf } from '@keelson/shared/model'

/** What the process was asked to do. */
export type Invocation =
  | { readonly command: 'run'; readonly options: RunOptions }
  | { readonly command: 'plan'; readonly options: PlanOptions }
  | {
      readonly command:
        | 'inventory'
        | 'record-fixture'
        | 'hand-over'
        | 'connect'
        | 'read-backup'
        | 'watchdog'
      readonly args: readonly string[]
    }
  | { readonly command: 'help' | 'version' }

/** What `plan` works with. */
export interface PlanOptions {
  /** Everything the agent keeps. */
  readonly dataDirectory: string
  /** Where the volumes' stable device paths are. */
  readonly deviceDirectory: string
}

/** How an agent runs. */
export interface RunOptions extends PlanOptions {
  /** Sockets and pid files of the daemons that carry its networks. */
  readonly networksDirectory: string
  /** Directory of the VM console sockets. */
  readonly vmsDirectory: string
  /** The URI at which virsh connects to libvirt. */
  readonly libvirtUri: string
  /** "host:port" of the coordinators, in the order to try them. */
  readonly servers: readonly string[]
  /** Node name; defaults to the enrolled name, or else the hostname. */
  readonly node: string | undefined
  /** File with the join token; undefined for none. */
  readonly joinTokenFile: string | undefined
  /** Join token from the environment; undefined for none. */
  readonly joinToken: string | undefined
  /** Labels of the node, if it is new to the cluster. */
  readonly labels: Readonly<Record<string, string>>
  /** Root of the host's file system; "/" except in tests. */
  readonly sysroot: string
  /** IP address for replication; undefined takes the one that leads to the coordinator. */
  readonly replicationAddress: string | undefined
  /** Socket on which Kubernetes asks for volumes; undefined for none. */
  readonly csiSocket: string | undefined
  /** For tests of crashes: dies instead of starting this command, counted from 1. */
  readonly dieAtCommand: number | undefined
  readonly logLevel: LogLevel
  readonly logPretty: boolean
}

/** The part of the environment that is read. */
export type Environment = Readonly<Record<string, string | undefined>>

const DEFAULT_DATA = '/var/lib/keelson-agent'
const DEFAULT_SERVER = '127.0.0.1:7443'

const NOTES = `Volumes stay attached when the agent stops, and are restored after a reboot even without a
coordinator. SIGUSR2 makes a running agent log its current activity.

Example:
  keelson-agent run --server 10.0.0.1:7443 --join-token-file /root/join-token \\
    --label topology.kubernetes.io/rack=rack-a`

function program() {
  return defineProgram({
    name: 'keelson-agent',
    summary: "Manages this node's storage, networks and VMs for the coordinator.",
    usages: [
      'run [flags]         run the agent',
      'plan [flags]        print the pending reconcile steps without running them',
      "inventory [flags]   print this node's hardware (see inventory --help)",
      "record-fixture DIR  record this node's hardware for a bug report",
    ],
    notes: NOTES,
  })
    .option('--version', 'print the version')
    .optionsGroup('Flags of run and plan:')
    .option('--data <DIR>', 'data directory, mode 0700', DEFAULT_DATA)
    .option(
      '--device-dir <DIR>',
      'directory for the stable device paths of volumes (default /run/keelson/volumes, with a suffix for another --data)',
    )
    .optionsGroup('Flags of run:')
    .option(
      '--server <HOST:PORT[,…]>',
      `coordinator addresses (env KEELSON_SERVER; default ${DEFAULT_SERVER})`,
    )
    .option('--node <NAME>', 'node name, a DNS label (default: the hostname)')
    .option(
      '--join-token-file <FILE>',
      'join token for the first start, or env KEELSON_JOIN_TOKEN (FILE.NODE is used instead if it exists)',
    )
    .option(
      '--label <KEY=VALUE>',
      'label to set when the node first joins; may be repeated',
      repeated,
    )
    .option(
      '--replication-address <IP>',
      'local address for DRBD replication (default: the address used to reach the coordinator)',
    )
    .option('--libvirt-uri <URI>', 'libvirt connection URI', 'qemu:///system')
    .option('--csi-socket <PATH>', 'serve the CSI node plugin on this socket')
    .option('--sysroot <DIR>', 'root directory for hardware discovery', '/')
    .option(
      '--log-level <LEVEL>',
      'trace, debug, info, warn, error (env KEELSON_LOG_LEVEL; default info)',
    )
    .option('--log-pretty', 'log readable lines instead of JSON')
}

/** What `--help` prints. */
export const help = (): string => helpOf(program())

/** Reads the command line; raises INVALID_ARGUMENT. */
export function parseInvocation(args: readonly string[], env: Environment = {}): Invocation {
  const [first, ...rest] = args
  if (
    first === 'inventory' ||
    first === 'record-fixture' ||
    first === 'hand-over' ||
    first === 'connect' ||
    first === 'read-backup' ||
    first === 'watchdog'
  ) {
    return { command: first, args: rest }
  }

  const { values, positionals } = parseFlags(program(), args)
  if (values.help) return { command: 'help' }
  if (values.version) return { command: 'version' }

  const [command, unexpected] = positionals
  if (command === undefined) return { command: 'help' }
  if (command !== 'run' && command !== 'plan') throw usage(`unknown command "${command}"`)
  if (unexpected !== undefined) throw usage(`unexpected "${unexpected}"`)

  const dataDirectory = resolve(values.data)
  const deviceDirectory = resolve(values.deviceDir ?? runtimePath('volumes', dataDirectory))
  if (command === 'plan') return { command, options: { dataDirectory, deviceDirectory } }

  const tokenFile = values.joinTokenFile
  return {
    command,
    options: {
      dataDirectory,
      deviceDirectory,
      networksDirectory: runtimePath('networks', dataDirectory),
      vmsDirectory: runtimePath('machines', dataDirectory),
      libvirtUri: values.libvirtUri,
      servers: checkServers(values.server ?? env.KEELSON_SERVER ?? DEFAULT_SERVER),
      node: values.node === undefined ? undefined : checkName('node', values.node),
      joinTokenFile: tokenFile === undefined ? undefined : resolve(tokenFile),
      joinToken: env.KEELSON_JOIN_TOKEN || undefined,
      labels: parseLabels(values.label ?? []),
      sysroot: resolve(values.sysroot),
      replicationAddress: checkAddress(values.replicationAddress),
      csiSocket: values.csiSocket === undefined ? undefined : resolve(values.csiSocket),
      dieAtCommand: Number(env.KEELSON_TEST_DIE_AT_COMMAND) || undefined,
      logLevel: parseLogLevel(values.logLevel ?? env.KEELSON_LOG_LEVEL ?? 'info'),
      logPretty: values.logPretty === true,
    },
  }
}

/** Two agents on one computer must not share paths in /run, which are named after volumes. */
function runtimePath(what: string, dataDirectory: string): string {
  if (dataDirectory === DEFAULT_DATA) return `/run/keelson/${what}`

  const suffix = createHash('sha256').update(dataDirectory).digest('hex').slice(0, 8)
  return `/run/keelson/${what}-${suffix}`
}

/** Reads a list of "host:port"; raises INVALID_ARGUMENT. */
export function checkServers(text: string): readonly string[] {
  const servers = text.split(',').map((server) => server.trim())
  for (const server of servers) {
    const [, host = '', port] = /^(\[[^\]]+\]|[^:]+):(\d{1,5})$/.exec(server) ?? []
    if (host === '' || Number(port) < 1 || Number(port) > 65_535) {
      throw usage(`--server "${server}" is not HOST:PORT`)
    }
  }

  return servers
}

function checkAddress(text: string | undefined): string | undefined {
  if (text === undefined || isIP(text) !== 0) return text
  throw usage(`--replication-address "${text}" is not an IP address`)
}

/** Reads "key=value" texts; raises INVALID_ARGUMENT. */
export function parseLabels(texts: readonly string[]): Readonly<Record<string, string>> {
  const pairs = texts.map((text): [string, string] => {
    const at = text.indexOf('=')
    if (at < 1) throw usage(`--label "${text}" is not KEY=VALUE`)
    return [text.slice(0, at), text.slice(at + 1)]
  })

  return checkLabels(Object.fromEntries(pairs))
}

const LEVELS: readonly LogLevel[] = ['trace', 'debug', 'info', 'warn', 'error']

/** Reads a log level; raises INVALID_ARGUMENT. */
export function parseLogLevel(text: string): LogLevel {
  const level = LEVELS.find((candidate) => candidate === text)
  if (level) return level
  throw usage(`--log-level "${text}" is not one of ${LEVELS.join(', ')}`)
}

/** Derives a node name from the hostname; throws INVALID_ARGUMENT if no valid name results. */
export function defaultNodeName(name: string = hostname()): string {
  const label = nodeNameOf(name)
  if (label === '') throw usage(`hostname "${name}" is not a valid node name; set one with --node`)
  return label
}

function usage(message: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', message)
}
