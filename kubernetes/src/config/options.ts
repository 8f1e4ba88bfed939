/**
 * Flags and environment of keelson-kubernetes, read in one place. Secrets come from files, never
 * from the command line, which every user of the host can read.
 */
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { KeelsonError } from '@keelson/shared/errors'

/** What the process was asked to do. */
export type Invocation =
  | { readonly command: 'run'; readonly options: RunOptions }
  | { readonly command: 'bootstrap'; readonly options: BootstrapOptions }
  | { readonly command: 'help' | 'version' }

/** How the layer runs. */
export interface RunOptions {
  /** "host:port" of the coordinators, in the order to try them. */
  readonly servers: readonly string[]
  /** File with the PEM of the cluster's own authority. */
  readonly authorityFile: string
  /** File with a token of the role `kubernetes`. */
  readonly tokenFile: string
  /** Socket on which Kubernetes asks for volumes. */
  readonly csiSocket: string
  /**
   * File that leads to the API server, or "in-cluster" for the account of the pod; without it
   * nothing but volumes is served.
   */
  readonly kubeconfig: string | undefined
  /** Port on loopback where the scheduler of Kubernetes asks; undefined for none. */
  readonly schedulerPort: number | undefined
  /** The Lease for leader election, as "namespace/name"; undefined for a single replica. */
  readonly leaderLease: string | undefined
  /** Port of the probes on all addresses; undefined for none. */
  readonly healthPort: number | undefined
  readonly logPretty: boolean
}

/** How the sidecar runs that stores tokens in Secrets. */
export interface BootstrapOptions {
  /** The file that a coordinator writes for `--cli-context`. */
  readonly cliContext: string
  /** A file, or "in-cluster". */
  readonly kubeconfig: string
  readonly logPretty: boolean
}

/** What `--help` prints. */
export const HELP = `keelson-kubernetes connects a Kubernetes cluster to Keelson

Usage:
  keelson-kubernetes run --ca FILE --token-file FILE [flags]
  keelson-kubernetes bootstrap --cli-context FILE --in-cluster

Flags:
  --ca FILE               Keelson cluster CA certificate, PEM
  --token-file FILE       API token: keelson cluster token create --user kubernetes --role kubernetes
  --server HOST:PORT[,…]  coordinator addresses (env KEELSON_SERVER; default 127.0.0.1:7443)
  --csi-socket PATH       CSI controller socket for the sidecars (default /run/csi/csi.sock)
  --kubeconfig FILE       run the controllers for storage classes, node labels and custom resources
  --in-cluster            like --kubeconfig, but with the pod's service account
  --scheduler-port PORT   serve the scheduler extender for data locality on this loopback port
  --leader-lease NS/NAME  run the controllers and the extender only while holding this Lease
  --health-port PORT      serve /healthz and /readyz on this port of all addresses
  --cli-context FILE      for bootstrap: the admin context that a coordinator writes
  --log-pretty            log readable lines instead of JSON

Each node's agent serves the CSI node plugin: keelson-agent run --csi-socket PATH.
The Helm chart runs bootstrap, which keeps valid tokens in the Secrets of the agents and the layer.

Example:
  keelson-kubernetes run --server 10.0.0.1:7443 --ca /etc/keelson/ca.pem \\
    --token-file /etc/keelson/token
`

/** Reads the command line; raises INVALID_ARGUMENT. */
export function parseInvocation(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>> = {},
): Invocation {
  const { positionals, values } = parse(args)
  if (values.version) return { command: 'version' }

  const [command, unexpected] = positionals
  if (values.help || command === undefined) return { command: 'help' }
  if (command !== 'run' && command !== 'bootstrap') throw usage(`unknown command "${command}"`)
  if (unexpected !== undefined) throw usage(`unexpected "${unexpected}"`)

  const fileOf = (flag: 'ca' | 'cli-context' | 'token-file') => {
    const path = values[flag]
    if (path) return resolve(path)
    throw usage(`--${flag} is missing; see --help`)
  }

  const kubernetes = kubernetesOf(values)
  const logPretty = values['log-pretty']
  if (command === 'bootstrap') {
    const { kubeconfig } = kubernetes
    if (kubeconfig === undefined) throw usage('bootstrap needs --kubeconfig or --in-cluster')
    return { command, options: { cliContext: fileOf('cli-context'), kubeconfig, logPretty } }
  }

  return {
    command,
    options: {
      servers: (values.server ?? env.KEELSON_SERVER ?? '127.0.0.1:7443').split(','),
      authorityFile: fileOf('ca'),
      tokenFile: fileOf('token-file'),
      csiSocket: resolve(values['csi-socket']),
      ...kubernetes,
      leaderLease: leaseOf(values['leader-lease'], kubernetes.kubeconfig),
      healthPort: portOf('--health-port', values['health-port']),
      logPretty,
    },
  }
}

/** Never read from the environment, which may point to a production cluster. */
function kubernetesOf({
  'in-cluster': isInCluster,
  kubeconfig: file,
  'scheduler-port': port,
}: ReturnType<typeof parse>['values']): Pick<RunOptions, 'kubeconfig' | 'schedulerPort'> {
  if (isInCluster && file !== undefined) {
    throw usage('--kubeconfig and --in-cluster are mutually exclusive')
  }

  if (file === '') throw usage('--kubeconfig needs a file name')

  const kubeconfig = isInCluster ? 'in-cluster' : file && resolve(file)
  if (port === undefined) return { kubeconfig, schedulerPort: undefined }

  if (kubeconfig === undefined) {
    throw usage('--scheduler-port needs --kubeconfig or --in-cluster: claims are looked up there')
  }

  return { kubeconfig, schedulerPort: portOf('--scheduler-port', port) }
}

function portOf(flag: string, port: string | undefined): number | undefined {
  if (port === undefined) return undefined

  if (!/^\d{1,5}$/.test(port) || Number(port) < 1 || Number(port) > 65_535) {
    throw usage(`${flag} "${port}" is not a port from 1 to 65535`)
  }

  return Number(port)
}

function leaseOf(lease: string | undefined, kubeconfig: string | undefined): string | undefined {
  if (lease === undefined) return undefined
  if (kubeconfig === undefined) throw usage('--leader-lease needs --kubeconfig or --in-cluster')

  if (!/^[a-z0-9-]+\/[a-z0-9.-]+$/.test(lease)) {
    throw usage(`--leader-lease "${lease}" is not of the form NAMESPACE/NAME`)
  }

  return lease
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        ca: { type: 'string' },
        'token-file': { type: 'string' },
        server: { type: 'string' },
        'csi-socket': { type: 'string', default: '/run/csi/csi.sock' },
        'in-cluster': { type: 'boolean', default: false },
        kubeconfig: { type: 'string' },
        'scheduler-port': { type: 'string' },
        'leader-lease': { type: 'string' },
        'health-port': { type: 'string' },
        'cli-context': { type: 'string' },
        'log-pretty': { type: 'boolean', default: false },
        help: { type: 'boolean', short: 'h', default: false },
        version: { type: 'boolean', default: false },
      },
    })
  } catch (cause) {
    throw usage((cause as Error).message)
  }
}

function usage(message: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', message)
}
