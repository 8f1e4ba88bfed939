/** Flags of keelson-coordinator, read in one place. Secrets come from files, never from here. */
import { parseArgs } from 'node:util'
import { KeelsonError } from '@keelson/shared/errors'
import type { LogLevel } from '@keelson/shared/logging'
import type { EtcdOptions } from '../store/index.ts'
import { DEFAULT_RETENTION } from '../telemetry/audit/index.ts'
import { TARGET_FLAGS, type TargetOptions, targetOptions } from './target-options.ts'

/** What the process was asked to do. */
export type Invocation =
  | { readonly command: 'run'; readonly options: RunOptions }
  | OfflineStoreCommand
  | { readonly command: 'list-backups'; readonly from: TargetOptions }
  | { readonly command: 'renew-etcd-cert'; readonly directory: string }
  | { readonly command: 'help' | 'version' }

/** What to do to a store while no coordinator runs. */
export type OfflineStoreCommand =
  | {
      readonly command: 'restore'
      readonly dataDirectory: string
      /** With `from`, the ID of a backup or "latest". */
      readonly file: string
      readonly from?: TargetOptions
      readonly etcd?: EtcdOptions
    }
  | {
      readonly command: 'migrate'
      readonly dataDirectory: string
      readonly etcd: EtcdOptions
      /** From etcd into the data directory. */
      readonly back: boolean
    }
  | { readonly command: 'recover'; readonly dataDirectory: string; readonly etcd: EtcdOptions }

/** How a coordinator runs. */
export interface RunOptions {
  /** Everything the coordinator keeps; 0700. */
  readonly dataDirectory: string
  /** host:port of the one TLS port. */
  readonly listen: string
  /** host:port of the metrics; empty for none. */
  readonly metricsListen: string
  /** Names and addresses that clients connect to, besides loopback and the hostname. */
  readonly advertise: readonly string[]
  /** "host:port" of every coordinator, for the CLI context; empty for only this one. */
  readonly servers: readonly string[]
  /** The node that this coordinator runs on; empty to detect it. */
  readonly node: string
  readonly defragmentsEtcd?: boolean
  /** The leader's etcd lease; absent for the default. */
  readonly leaseMs?: number
  /** From this number of nodes, standby coordinators also accept agent sessions. */
  readonly spreadFromNodes: number
  /** Where to write a CLI context with an admin token, if there is none yet; empty for nowhere. */
  readonly cliContext: string
  /** How long audit entries are kept; 0 disables the audit log. */
  readonly auditDays: number
  /** Requests per second for each top-level tenant; 0 for no limit. */
  readonly tenantRateLimit: number
  /** Unauthenticated requests per second for each client address; 0 for no limit. */
  readonly anonymousRateLimit: number
  readonly logLevel: LogLevel
  readonly logPretty: boolean
  /** A certificate that browsers trust, for names that the console alone has. */
  readonly consoleCertificate?: { readonly path: string; readonly keyPath: string }
  /** Check every invariant after every transaction. */
  readonly checked: boolean
  /** Where several coordinators keep their state together; absent for a store of its own. */
  readonly etcd?: EtcdOptions
}

/** What `--help` prints. */
export const HELP = `keelson-coordinator stores the cluster state, schedules VMs and volumes, and serves the API

Usage:
  keelson-coordinator run --data DIR [--listen HOST:PORT] [flags]
  keelson-coordinator restore --data DIR [--store URL] FILE
  keelson-coordinator restore --data DIR [--store URL] --from LOCATION --key-file FILE ID|latest
  keelson-coordinator list-backups --from LOCATION --key-file FILE
  keelson-coordinator migrate --data DIR --store URL [--back]
  keelson-coordinator recover --data DIR --store URL
  keelson-coordinator renew-etcd-cert DIR

Flags of run:
  --data DIR          data directory (mode 0700)
  --listen HOST:PORT  TLS address for the API, console and agents (default 127.0.0.1:7443)
  --metrics-listen [HOST:]PORT  serve Prometheus metrics without TLS or authentication; loopback
                      only unless HOST is given (default: disabled)
  --advertise NAME    additional DNS name or IP address that clients use; may be repeated
  --servers HOST:PORT[,…]  addresses of all coordinators, written to the CLI context
  --node NAME         with etcd: the node that this coordinator runs on (default: detected)
  --cli-context FILE  write a CLI context with an admin token, unless FILE has a valid one
  --store URL         etcd://HOST:PORT[,…][/PREFIX]: shared etcd for high availability with leader
                      election (default: an embedded store in --data)
  --store-ca FILE     etcd CA certificate; add --store-cert FILE and --store-key FILE for mTLS
  --store-user NAME   etcd user, with --store-password-file FILE
  --store-defragment  defragment etcd's members in turn when half of their file is unused
  --lease-seconds N   the leader's etcd lease, 2 to 300; longer suits slow servers but delays
                      failover (default 2, or KEELSON_LEASE_SECONDS)
  --spread-from N     from N nodes on, accept agent connections as a standby too (default 1000)
  --console-cert FILE  TLS certificate for browsers, with --console-key FILE; selected by SNI, so
                      nodes and the CLI must use other names
  --audit-days N      keep audit entries for up to N days; 0 disables the audit log (default 90)
  --tenant-rate-limit N  requests per second for each top-level tenant; 0 for no limit (default 200)
  --anonymous-rate-limit N  unauthenticated requests per second for each client address; 0 for no limit (default 50)
  --log-level LEVEL   trace, debug, info, warn, error (default info)
  --log-pretty        log readable lines instead of JSON
  --check             check state consistency after every transaction (slow)

Flags of restore and list-backups, for scheduled backups in a backup target:
  --from LOCATION     S3 URL or directory of the target
  --key-file FILE     recovery key of the target
  --credentials-file FILE  for S3: sets AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  --region NAME       S3 region

Stop all coordinators before restore, migrate or recover.
restore replaces the store with a backup from
"keelson cluster backup create" and keeps the previous store in the data directory. migrate moves the
cluster state from the embedded store in --data to the etcd in --store; --back reverses this.
recover treats the contents of etcd as a restored backup; run it after etcd --force-new-cluster.
renew-etcd-cert renews the etcd certificate that "keelson cluster init" put in DIR, if it is due.

Exit codes: 2 for invalid flags, 6 if a newer version wrote the store, 1 for other errors.

Examples:
  keelson-coordinator run --data /var/lib/keelson --listen 0.0.0.0:7443 --advertise 10.0.0.1
  keelson-coordinator restore --data /var/lib/keelson backup.keelson
  keelson-coordinator migrate --data /var/lib/keelson --store etcd://10.0.0.1:2379,10.0.0.2:2379
`

/** Reads the command line; raises INVALID_ARGUMENT. */
export function parseInvocation(args: readonly string[], env: NodeJS.ProcessEnv = {}): Invocation {
  let parsed: ReturnType<typeof parse>
  try {
    parsed = parse(args)
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', (cause as Error).message)
  }

  const { values, positionals } = parsed
  if (values.help) return { command: 'help' }
  if (values.version) return { command: 'version' }

  const [command = 'run', file, ...rest] = positionals
  if (command === 'list-backups') return { command, from: targetOptions(values) }

  if (command === 'renew-etcd-cert') {
    if (file !== undefined && rest.length === 0) return { command, directory: file }
    throw new KeelsonError('INVALID_ARGUMENT', `${command} takes one directory`)
  }

  if (
    command !== 'run' &&
    command !== 'restore' &&
    command !== 'migrate' &&
    command !== 'recover'
  ) {
    throw new KeelsonError('INVALID_ARGUMENT', `unknown command "${command}"`)
  }

  if (values.data === undefined) throw new KeelsonError('INVALID_ARGUMENT', '--data is missing')

  const hasTarget = Object.keys(TARGET_FLAGS).some((flag) => flag in values)
  if (command === 'restore') {
    const expected = hasTarget ? 'one backup ID, or "latest"' : 'one backup file'
    if (file === undefined || rest.length > 0) {
      throw new KeelsonError('INVALID_ARGUMENT', `restore takes ${expected}`)
    }

    const target = hasTarget && { from: targetOptions(values) }
    return { command, dataDirectory: values.data, file, ...target, ...etcdOptions(values) }
  }

  if (hasTarget) throw new KeelsonError('INVALID_ARGUMENT', `${command} takes no backup target`)
  if (file !== undefined) throw new KeelsonError('INVALID_ARGUMENT', `unexpected "${file}"`)

  if (command !== 'run') {
    const { etcd } = etcdOptions(values)
    if (etcd === undefined) throw new KeelsonError('INVALID_ARGUMENT', `${command} needs --store`)
    if (command === 'recover') return { command, dataDirectory: values.data, etcd }
    return { command, dataDirectory: values.data, etcd, back: values.back }
  }

  return {
    command,
    options: {
      dataDirectory: values.data,
      listen: checkListen(values.listen),
      metricsListen: metricsAddress(values['metrics-listen']),
      advertise: values.advertise,
      node: values.node,
      servers: values.servers === '' ? [] : values.servers.split(','),
      spreadFromNodes: checkCount(values['spread-from'], '--spread-from'),
      cliContext: values['cli-context'],
      auditDays: checkCount(values['audit-days'], '--audit-days'),
      tenantRateLimit: checkCount(values['tenant-rate-limit'], '--tenant-rate-limit'),
      anonymousRateLimit: checkCount(values['anonymous-rate-limit'], '--anonymous-rate-limit'),
      logLevel: checkLevel(values['log-level']),
      logPretty: values['log-pretty'],
      checked: values.check,
      ...leaseOptions(values['lease-seconds'] ?? env.KEELSON_LEASE_SECONDS),
      ...(values['store-defragment'] && { defragmentsEtcd: true }),
      ...consoleOptions(values),
      ...etcdOptions(values),
    },
  }
}

function leaseOptions(text: string | undefined): Pick<RunOptions, 'leaseMs'> {
  if (text === undefined) return {}

  const seconds = checkCount(text, '--lease-seconds')
  if (seconds >= 2 && seconds <= 300) return { leaseMs: seconds * 1_000 }
  throw new KeelsonError('INVALID_ARGUMENT', '--lease-seconds must be from 2 to 300')
}

function consoleOptions({
  'console-cert': path,
  'console-key': keyPath,
}: ReturnType<typeof parse>['values']): Pick<RunOptions, 'consoleCertificate'> {
  if (path === undefined && keyPath === undefined) return {}
  if (path && keyPath) return { consoleCertificate: { path, keyPath } }
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    '--console-cert and --console-key must be used together',
  )
}

function parse(args: readonly string[]) {
  return parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      data: { type: 'string' },
      listen: { type: 'string', default: '127.0.0.1:7443' },
      'metrics-listen': { type: 'string', default: '' },
      advertise: { type: 'string', multiple: true, default: [] },
      servers: { type: 'string', default: '' },
      node: { type: 'string', default: '' },
      'lease-seconds': { type: 'string' },
      'spread-from': { type: 'string', default: '1000' },
      'cli-context': { type: 'string', default: '' },
      'console-cert': { type: 'string' },
      'console-key': { type: 'string' },
      'audit-days': { type: 'string', default: String(DEFAULT_RETENTION.days) },
      'anonymous-rate-limit': { type: 'string', default: '50' },
      'tenant-rate-limit': { type: 'string', default: '200' },
      'log-level': { type: 'string', default: 'info' },
      'log-pretty': { type: 'boolean', default: false },
      check: { type: 'boolean', default: false },
      back: { type: 'boolean', default: false },
      store: { type: 'string' },
      'store-ca': { type: 'string' },
      'store-cert': { type: 'string' },
      'store-defragment': { type: 'boolean' },
      'store-key': { type: 'string' },
      'store-user': { type: 'string' },
      'store-password-file': { type: 'string' },
      ...TARGET_FLAGS,
      help: { type: 'boolean', short: 'h', default: false },
      version: { type: 'boolean', default: false },
    },
  })
}

function etcdOptions(values: ReturnType<typeof parse>['values']): Pick<RunOptions, 'etcd'> {
  const { store } = values
  const others = Object.entries(values).filter(([name]) => name.startsWith('store-'))
  if (store === undefined && others.length === 0) return {}

  const match = /^etcd:\/\/([^/]+)(\/[!-~]*[^/])?\/?$/.exec(store ?? '')
  const endpoints = match?.[1]?.split(',') ?? []
  if (!endpoints.every((endpoint) => /^.+:\d+$/.test(endpoint)) || endpoints.length === 0) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `--store "${store ?? ''}" is not etcd://HOST:PORT[,…][/PREFIX]`,
    )
  }

  const { 'store-ca': authorityFile, 'store-cert': certificateFile, 'store-key': keyFile } = values
  const { 'store-user': name, 'store-password-file': passwordFile } = values
  if ((certificateFile === undefined) !== (keyFile === undefined)) {
    throw new KeelsonError('INVALID_ARGUMENT', '--store-cert and --store-key must be used together')
  }

  if (certificateFile !== undefined && authorityFile === undefined) {
    throw new KeelsonError('INVALID_ARGUMENT', '--store-cert needs --store-ca')
  }

  if ((name === undefined) !== (passwordFile === undefined)) {
    throw new KeelsonError('INVALID_ARGUMENT', '--store-user needs --store-password-file')
  }

  const own = certificateFile !== undefined && keyFile !== undefined && { certificateFile, keyFile }
  return {
    etcd: {
      endpoints,
      ...(match?.[2] !== undefined && { prefix: match[2] }),
      ...(authorityFile !== undefined && { tls: { authorityFile, ...own } }),
      ...(name !== undefined && passwordFile !== undefined && { user: { name, passwordFile } }),
    },
  }
}

function checkListen(listen: string, flag = '--listen'): string {
  const port = Number(/:(\d+)$/.exec(listen)?.[1])
  if (Number.isInteger(port) && port <= 65_535) return listen
  throw new KeelsonError('INVALID_ARGUMENT', `${flag} "${listen}" is not HOST:PORT`)
}

function checkCount(text: string, flag: string): number {
  if (/^\d+$/.test(text)) return Number(text)
  throw new KeelsonError('INVALID_ARGUMENT', `${flag} "${text}" is not a whole number`)
}

function metricsAddress(text: string): string {
  if (text === '') return ''
  return checkListen(/^\d+$/.test(text) ? `127.0.0.1:${text}` : text, '--metrics-listen')
}

const LEVELS: readonly LogLevel[] = ['trace', 'debug', 'info', 'warn', 'error']

function checkLevel(level: string): LogLevel {
  const known = LEVELS.find((candidate) => candidate === level)
  if (known) return known
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `--log-level "${level}" is not one of ${LEVELS.join(', ')}`,
  )
}
