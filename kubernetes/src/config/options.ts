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
  readonly logPretty: boolean
}

/** What `--help` prints. */
export const HELP = `keelson-kubernetes connects a Kubernetes cluster to Keelson

Usage:
  keelson-kubernetes run --ca FILE --token-file FILE [flags]

Flags:
  --ca FILE               Keelson cluster CA certificate, PEM
  --token-file FILE       API token: keelson cluster token create --user kubernetes --role kubernetes
  --server HOST:PORT[,…]  coordinator addresses (env KEELSON_SERVER; default 127.0.0.1:7443)
  --csi-socket PATH       CSI controller socket for the sidecars (default /run/csi/csi.sock)
  --kubeconfig FILE       run the controllers for storage classes, node labels and custom resources
  --in-cluster            like --kubeconfig, but with the pod's service account
  --scheduler-port PORT   serve the scheduler extender for data locality on this loopback port
  --log-pretty            log readable lines instead of JSON

Each node's agent serves the CSI node plugin: keelson-agent run --csi-socket PATH.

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
  if (command !== 'run') throw usage(`unknown command "${command}"`)
  if (unexpected !== undefined) throw usage(`unexpected "${unexpected}"`)
  const fileOf = (flag: 'ca' | 'token-file') => {
    const path = values[flag]
    if (path) return resolve(path)
    throw usage(`--${flag} is missing; see --help`)
  }
  return {
    command,
    options: {
      servers: (values.server ?? env.KEELSON_SERVER ?? '127.0.0.1:7443').split(','),
      authorityFile: fileOf('ca'),
      tokenFile: fileOf('token-file'),
      csiSocket: resolve(values['csi-socket']),
      ...kubernetesOf(values),
      logPretty: values['log-pretty'],
    },
  }
}

/** Never from the environment, where somebody's production may stand. */
function kubernetesOf({
  'in-cluster': isInCluster,
  kubeconfig: file,
  'scheduler-port': port,
}: ReturnType<typeof parse>['values']): Pick<RunOptions, 'kubeconfig' | 'schedulerPort'> {
  if (isInCluster && file !== undefined)
    throw usage('--kubeconfig and --in-cluster are mutually exclusive')
  if (file === '') throw usage('--kubeconfig needs a file name')
  const kubeconfig = isInCluster ? 'in-cluster' : file && resolve(file)
  if (port === undefined) return { kubeconfig, schedulerPort: undefined }
  if (kubeconfig === undefined)
    throw usage('--scheduler-port needs --kubeconfig or --in-cluster: claims are looked up there')
  if (!/^\d{1,5}$/.test(port) || Number(port) < 1 || Number(port) > 65_535)
    throw usage(`--scheduler-port "${port}" is not a port from 1 to 65535`)
  return { kubeconfig, schedulerPort: Number(port) }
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
