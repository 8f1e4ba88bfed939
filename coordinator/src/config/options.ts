/** Flags of keelson-coordinator, read in one place. Secrets come from files, never from here. */
import { KeelsonError } from '@keelson/shared/errors'
import { defineProgram, helpOf, parseFlags, repeated } from '@keelson/shared/flags'
import type { LogLevel } from '@keelson/shared/logging'
import type { EtcdOptions } from '../store/index.ts'
import { DEFAULT_RETENTION } from '../telemetry/audit/index.ts'
import type { StoreLocation } from './store-location.ts'
import { hasTargetFlag, type TargetOptions, targetOptions } from './target-options.ts'

/** What the process was asked to do. */
export type Invocation =
  | { readonly command: 'run'; readonly options: RunOptions }
  | OfflineStoreCommand
  | { readonly command: 'list-backups'; readonly from: TargetOptions }
  | {
      readonly command: 'fetch-kubernetes-backup'
      readonly from: TargetOptions
      /** The ID of a backup, or "latest". */
      readonly wanted: string
      readonly file: string
    }
  | { readonly command: 'renew-etcd-cert'; readonly directory: string }
  | { readonly command: 'help' | 'version' }

/** What to do to a store while no coordinator runs. */
export type OfflineStoreCommand =
  | RestoreOrder
  | {
      readonly command: 'migrate'
      readonly dataDirectory: string
      readonly etcd: EtcdOptions
      /** From etcd into the data directory. */
      readonly back: boolean
    }
  | { readonly command: 'recover'; readonly dataDirectory: string; readonly etcd: EtcdOptions }

/** What to restore, and where. It has a backup, archives or both. */
export interface RestoreOrder {
  readonly command: 'restore'
  readonly dataDirectory: string
  /** From `--store`; absent for the store that the coordinator of the data directory uses. */
  readonly store?: StoreLocation
  /** With `from`, the ID of a backup or "latest". */
  readonly file?: string
  readonly from?: TargetOptions
  readonly archives?: ArchiveOrder
  readonly keepsTokens?: true
  readonly dryRun?: true
  readonly printsJson?: true
}

/** The archives to roll forward from; see `ReplayOptions`. */
export interface ArchiveOrder {
  readonly directories: readonly string[]
  /** Keys or backups, which are tried in turn before the backup that is restored. */
  readonly keyFiles: readonly string[] | undefined
  readonly confirmedOff: readonly string[] | undefined
  readonly ignored: readonly string[] | undefined
  readonly follow: string | undefined
}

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

const EMBEDDED = 'embedded'

const NOTES = `Stop all coordinators before restore, migrate or recover.
restore replaces the store that the coordinator of --data uses, and keeps the previous one in the
data directory. It rolls forward from the nodes' archives, or loads a backup as it is.
"keelson cluster restore" does all steps over SSH. migrate moves the cluster state from the embedded store in --data to the
etcd in --store. recover treats the contents of etcd as a restored backup; run it after
etcd --force-new-cluster. renew-etcd-cert renews the etcd certificate that "keelson cluster init" put
in DIR, if it is due.

Exit codes: 2 for invalid flags, 6 if a newer version wrote the store, 1 for other errors.

Examples:
  keelson-coordinator run --data /var/lib/keelson --listen 0.0.0.0:7443 --advertise 10.0.0.1
  keelson-coordinator restore --data /var/lib/keelson --archive n1 --archive n2 --archive-key site.key
  keelson-coordinator restore --data /var/lib/keelson backup.keelson
  keelson-coordinator migrate --data /var/lib/keelson --store etcd://10.0.0.1:2379,10.0.0.2:2379`

function program() {
  return defineProgram({
    name: 'keelson-coordinator',
    summary: 'Stores the cluster state, schedules VMs and volumes, and serves the API.',
    usages: [
      'run --data DIR [--listen HOST:PORT] [flags]',
      'restore --data DIR [--store URL] --archive DIR… --archive-key FILE',
      'restore --data DIR [--store URL] [--archive DIR…] FILE',
      'restore --data DIR [--store URL] --from LOCATION --key-file FILE ID|latest',
      'list-backups --from LOCATION --key-file FILE',
      'fetch-kubernetes-backup --from LOCATION --key-file FILE ID|latest OUTPUT',
      'migrate --data DIR --store URL [--back]',
      'recover --data DIR --store URL',
      'renew-etcd-cert DIR',
    ],
    notes: NOTES,
  })
    .option('--version', 'print the version')
    .option('--data <DIR>', 'data directory (mode 0700)')
    .option(
      '--store <URL>',
      'etcd://HOST:PORT[,…][/PREFIX]: shared etcd for high availability with leader election, or "embedded" for a store in --data (default: embedded; for restore, the last one used)',
    )
    .option('--store-ca <FILE>', 'etcd CA certificate')
    .option('--store-cert <FILE>', 'client certificate for mTLS with etcd')
    .option('--store-key <FILE>', 'private key of --store-cert')
    .option('--store-user <NAME>', 'etcd user')
    .option('--store-password-file <FILE>', 'password of --store-user')
    .optionsGroup('Flags of run:')
    .option('--listen <HOST:PORT>', 'TLS address for the API, console and agents', '127.0.0.1:7443')
    .option(
      '--metrics-listen <[HOST:]PORT>',
      'serve Prometheus metrics without TLS or authentication; loopback only unless HOST is given (default: disabled)',
    )
    .option(
      '--advertise <NAME>',
      'additional DNS name or IP address that clients use; may be repeated',
      repeated,
    )
    .option(
      '--servers <HOST:PORT[,…]>',
      'addresses of all coordinators, written to the CLI context',
    )
    .option(
      '--node <NAME>',
      'with etcd: the node that this coordinator runs on (default: detected)',
    )
    .option(
      '--cli-context <FILE>',
      'write a CLI context with an admin token, unless FILE has a valid one',
    )
    .option(
      '--store-defragment',
      "defragment etcd's members in turn when half of their file is unused",
    )
    .option(
      '--lease-seconds <N>',
      "the leader's etcd lease, 2 to 300; longer suits slow servers but delays failover (default 2, or KEELSON_LEASE_SECONDS)",
    )
    .option(
      '--spread-from <N>',
      'from N nodes on, accept agent connections as a standby too',
      '1000',
    )
    .option(
      '--console-cert <FILE>',
      'TLS certificate for browsers; selected by SNI, so nodes and the CLI must use other names',
    )
    .option('--console-key <FILE>', 'private key of --console-cert')
    .option(
      '--audit-days <N>',
      'keep audit entries for up to N days; 0 disables the audit log',
      String(DEFAULT_RETENTION.days),
    )
    .option(
      '--tenant-rate-limit <N>',
      'requests per second for each top-level tenant; 0 for no limit',
      '200',
    )
    .option(
      '--anonymous-rate-limit <N>',
      'unauthenticated requests per second for each client address; 0 for no limit',
      '50',
    )
    .option('--log-level <LEVEL>', 'trace, debug, info, warn, error', 'info')
    .option('--log-pretty', 'log readable lines instead of JSON')
    .option('--check', 'check state consistency after every transaction (slow)')
    .optionsGroup('Flags of restore:')
    .option('--archive <DIR>', "copy of a node's archive directory; may be repeated", repeated)
    .option(
      '--archive-key <FILE>',
      'archive key, or a backup that has it; may be repeated',
      repeated,
    )
    .option('--off <NODE>', 'confirm that a node without an --archive is powered off', repeated)
    .option('--ignore-archive <NODE>', "do not read this node's damaged archive", repeated)
    .option('--follow <NODE>', 'node whose history to keep, if the archives have diverged')
    .option('--keep-tokens', 'keep the tokens of a backup that is not rolled forward')
    .option('--dry-run', 'check the input and describe the result, without changing anything')
    .option('--json', 'print the result as JSON')
    .optionsGroup('Flags for scheduled backups in a backup target:')
    .option('--from <LOCATION>', 'S3 URL or directory of the target')
    .option('--key-file <FILE>', 'recovery key of the target')
    .option('--credentials-file <FILE>', 'for S3: sets AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY')
    .option('--region <NAME>', 'S3 region')
    .optionsGroup('Flags of migrate:')
    .option('--back', 'move the cluster state from etcd to the embedded store')
}

type Flags = ReturnType<ReturnType<typeof program>['opts']>

/** What `--help` prints. */
export const help = (): string => helpOf(program())

/** Reads the command line; raises INVALID_ARGUMENT. */
export function parseInvocation(args: readonly string[], env: NodeJS.ProcessEnv = {}): Invocation {
  const { values, positionals } = parseFlags(program(), args)
  if (values.help) return { command: 'help' }
  if (values.version) return { command: 'version' }

  const [command = 'run', file, ...rest] = positionals
  if (command === 'list-backups') return { command, from: targetOptions(values) }

  if (command === 'fetch-kubernetes-backup') {
    if (file === undefined || rest.length !== 1) {
      throw new KeelsonError('INVALID_ARGUMENT', `${command} takes an ID or "latest", and a file`)
    }

    return { command, from: targetOptions(values), wanted: file, file: rest[0]! }
  }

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

  if (command === 'restore') return restoreOrder(values, values.data, positionals.slice(1))

  const hasTarget = hasTargetFlag(values)
  if (hasTarget) throw new KeelsonError('INVALID_ARGUMENT', `${command} takes no backup target`)
  if (file !== undefined) throw new KeelsonError('INVALID_ARGUMENT', `unexpected "${file}"`)

  if (command !== 'run') {
    const { etcd } = etcdOptions(values)
    if (etcd === undefined) throw new KeelsonError('INVALID_ARGUMENT', `${command} needs --store`)
    if (command === 'recover') return { command, dataDirectory: values.data, etcd }
    return { command, dataDirectory: values.data, etcd, back: values.back === true }
  }

  return {
    command,
    options: {
      dataDirectory: values.data,
      listen: checkListen(values.listen),
      metricsListen: metricsAddress(values.metricsListen ?? ''),
      advertise: values.advertise ?? [],
      node: values.node ?? '',
      servers: values.servers ? values.servers.split(',') : [],
      spreadFromNodes: checkCount(values.spreadFrom, '--spread-from'),
      cliContext: values.cliContext ?? '',
      auditDays: checkCount(values.auditDays, '--audit-days'),
      tenantRateLimit: checkCount(values.tenantRateLimit, '--tenant-rate-limit'),
      anonymousRateLimit: checkCount(values.anonymousRateLimit, '--anonymous-rate-limit'),
      logLevel: checkLevel(values.logLevel),
      logPretty: values.logPretty === true,
      checked: values.check === true,
      ...leaseOptions(values.leaseSeconds ?? env.KEELSON_LEASE_SECONDS),
      ...(values.storeDefragment && { defragmentsEtcd: true }),
      ...consoleOptions(values),
      ...etcdOptions(values),
    },
  }
}

function restoreOrder(values: Flags, dataDirectory: string, files: string[]): RestoreOrder {
  const { archive: directories, archiveKey: keyFiles, follow } = values
  const [file] = files
  const hasTarget = hasTargetFlag(values)
  const needsBackup = hasTarget || !directories || !keyFiles
  if (files.length > 1 || (needsBackup && file === undefined)) {
    const expected = hasTarget
      ? 'one backup ID, or "latest"'
      : 'one backup file, or --archive with --archive-key'

    throw new KeelsonError('INVALID_ARGUMENT', `restore takes ${expected}`)
  }

  const choices = { keyFiles, confirmedOff: values.off, ignored: values.ignoreArchive, follow }
  if (!directories && Object.values(choices).some(Boolean)) {
    const flags = '--archive-key, --off, --ignore-archive and --follow'
    throw new KeelsonError('INVALID_ARGUMENT', `${flags} need --archive`)
  }

  const store = etcdOptions(values)
  return {
    command: 'restore',
    dataDirectory,
    ...((store.etcd || values.store === EMBEDDED) && { store }),
    ...(file !== undefined && { file }),
    ...(hasTarget && { from: targetOptions(values) }),
    ...(directories && { archives: { directories, ...choices } }),
    ...(values.keepTokens && { keepsTokens: true }),
    ...(values.dryRun && { dryRun: true }),
    ...(values.json && { printsJson: true }),
  }
}

function leaseOptions(text: string | undefined): Pick<RunOptions, 'leaseMs'> {
  if (text === undefined) return {}

  const seconds = checkCount(text, '--lease-seconds')
  if (seconds >= 2 && seconds <= 300) return { leaseMs: seconds * 1_000 }
  throw new KeelsonError('INVALID_ARGUMENT', '--lease-seconds must be from 2 to 300')
}

function consoleOptions({
  consoleCert: path,
  consoleKey: keyPath,
}: Flags): Pick<RunOptions, 'consoleCertificate'> {
  if (path === undefined && keyPath === undefined) return {}
  if (path && keyPath) return { consoleCertificate: { path, keyPath } }
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    '--console-cert and --console-key must be used together',
  )
}

function etcdOptions(values: Flags): Pick<RunOptions, 'etcd'> {
  const { store } = values
  if (store === EMBEDDED) return {}
  if (!Object.keys(values).some((flag) => flag.startsWith('store'))) return {}

  const match = /^etcd:\/\/([^/]+)(\/[!-~]*[^/])?\/?$/.exec(store ?? '')
  const endpoints = match?.[1]?.split(',') ?? []
  if (!endpoints.every((endpoint) => /^.+:\d+$/.test(endpoint)) || endpoints.length === 0) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `--store "${store ?? ''}" is not etcd://HOST:PORT[,…][/PREFIX]`,
    )
  }

  const { storeCa: authorityFile, storeCert: certificateFile, storeKey: keyFile } = values
  const { storeUser: name, storePasswordFile: passwordFile } = values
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
