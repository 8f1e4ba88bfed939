/**
 * Flags and environment of keelson-kubernetes, read in one place. Secrets come from files, never
 * from the command line, which every user of the host can read.
 */
import { resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { defineProgram, helpOf, parseFlags } from '@keelson/shared/flags'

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

const NOTES = `Each node's agent serves the CSI node plugin: keelson-agent run --csi-socket PATH.
The Helm chart runs bootstrap, which keeps valid tokens in the Secrets of the agents and the layer.

Example:
  keelson-kubernetes run --server 10.0.0.1:7443 --ca /etc/keelson/ca.pem \\
    --token-file /etc/keelson/token`

function program() {
  return defineProgram({
    name: 'keelson-kubernetes',
    summary: 'Connects a Kubernetes cluster to Keelson.',
    usages: [
      'run --ca FILE --token-file FILE [flags]',
      'bootstrap --cli-context FILE --in-cluster',
    ],
    notes: NOTES,
  })
    .option('--version', 'print the version')
    .option('--ca <FILE>', 'Keelson cluster CA certificate, PEM')
    .option(
      '--token-file <FILE>',
      'API token: keelson cluster token create --user kubernetes --role kubernetes',
    )
    .option(
      '--server <HOST:PORT[,…]>',
      'coordinator addresses (env KEELSON_SERVER; default 127.0.0.1:7443)',
    )
    .option('--csi-socket <PATH>', 'CSI controller socket for the sidecars', '/run/csi/csi.sock')
    .option(
      '--kubeconfig <FILE>',
      'run the controllers for storage classes, node labels and custom resources',
    )
    .option('--in-cluster', "like --kubeconfig, but with the pod's service account")
    .option(
      '--scheduler-port <PORT>',
      'serve the scheduler extender for data locality on this loopback port',
    )
    .option(
      '--leader-lease <NS/NAME>',
      'run the controllers and the extender only while holding this Lease',
    )
    .option('--health-port <PORT>', 'serve /healthz and /readyz on this port of all addresses')
    .option('--cli-context <FILE>', 'for bootstrap: the admin context that a coordinator writes')
    .option('--log-pretty', 'log readable lines instead of JSON')
}

type Flags = ReturnType<ReturnType<typeof program>['opts']>

/** What `--help` prints. */
export const help = (): string => helpOf(program())

/** Reads the command line; raises INVALID_ARGUMENT. */
export function parseInvocation(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>> = {},
): Invocation {
  const { positionals, values } = parseFlags(program(), args)
  if (values.version) return { command: 'version' }

  const [command, unexpected] = positionals
  if (values.help || command === undefined) return { command: 'help' }
  if (command !== 'run' && command !== 'bootstrap') throw usage(`unknown command "${command}"`)
  if (unexpected !== undefined) throw usage(`unexpected "${unexpected}"`)

  const fileOf = (flag: string, path: string | undefined) => {
    if (path) return resolve(path)
    throw usage(`${flag} is missing; see --help`)
  }

  const kubernetes = kubernetesOf(values)
  const logPretty = values.logPretty === true
  if (command === 'bootstrap') {
    const { kubeconfig } = kubernetes
    if (kubeconfig === undefined) throw usage('bootstrap needs --kubeconfig or --in-cluster')
    return {
      command,
      options: { cliContext: fileOf('--cli-context', values.cliContext), kubeconfig, logPretty },
    }
  }

  return {
    command,
    options: {
      servers: (values.server ?? env.KEELSON_SERVER ?? '127.0.0.1:7443').split(','),
      authorityFile: fileOf('--ca', values.ca),
      tokenFile: fileOf('--token-file', values.tokenFile),
      csiSocket: resolve(values.csiSocket),
      ...kubernetes,
      leaderLease: leaseOf(values.leaderLease, kubernetes.kubeconfig),
      healthPort: portOf('--health-port', values.healthPort),
      logPretty,
    },
  }
}

/** Never read from the environment, which may point to a production cluster. */
function kubernetesOf({
  inCluster: isInCluster,
  kubeconfig: file,
  schedulerPort: port,
}: Flags): Pick<RunOptions, 'kubeconfig' | 'schedulerPort'> {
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

function usage(message: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', message)
}
