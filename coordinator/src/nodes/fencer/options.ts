/** Flags of keelson-fencer. Secrets come from files, never from the command line. */
import { hostname } from 'node:os'
import { KeelsonError } from '@keelson/shared/errors'
import { defineProgram, helpOf, parseFlags } from '@keelson/shared/flags'
import { checkName } from '@keelson/shared/model'

const DIRECTORY = '/etc/keelson/fencer'

/** How the fencer runs. */
export interface FencerOptions {
  readonly servers: readonly string[]
  readonly dataDirectory: string | undefined
  readonly configFile: string
  readonly caFile: string
  readonly tokenFile: string
  readonly name: string
  readonly logPretty: boolean
}

function program() {
  return defineProgram({
    name: 'keelson-fencer',
    summary:
      'Powers failed nodes off through their BMCs, so that their VMs and volumes can fail over.',
    usages: ['run [flags]'],
    notes: 'Example:\n  keelson-fencer run --server 10.0.0.1:7443,10.0.0.2:7443,10.0.0.3:7443',
  })
    .option('--version', 'print the version')
    .option(
      '--server <HOST:PORT[,…]>',
      'coordinator addresses (env KEELSON_SERVER; default 127.0.0.1:7443)',
    )
    .option('--config <FILE>', 'BMC addresses and credentials', `${DIRECTORY}/bmcs.yaml`)
    .option('--ca <FILE>', 'cluster CA certificate, PEM', `${DIRECTORY}/ca.pem`)
    .option('--token-file <FILE>', 'API token with the role fencer', `${DIRECTORY}/token`)
    .option(
      '--data <DIR>',
      'existing directory for learned coordinator addresses (env STATE_DIRECTORY; default: not saved)',
    )
    .option(
      '--name <NAME>',
      "name of this fencer; on a node, the node's name (default: the short host name)",
    )
    .option('--log-pretty', 'log readable lines instead of JSON')
}

/** What `--help` prints. */
export const fencerHelp = (): string => helpOf(program())

/** Reads the command line; throws INVALID_ARGUMENT. */
export function parseFencerOptions(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): FencerOptions | 'help' | 'version' {
  try {
    const { positionals, values } = parseFlags(program(), args)
    const command = positionals.join(' ')
    if (values.version) return 'version'
    if (values.help || command === '') return 'help'
    if (command !== 'run') throw new Error(`unknown command "${command}"`)

    const name = values.name ?? hostname().toLowerCase().split('.')[0]!
    checkName('fencer', name)

    const servers = values.server ?? env.KEELSON_SERVER ?? '127.0.0.1:7443'
    return {
      servers: servers.split(',').map((server) => server.trim()),
      dataDirectory: values.data ?? env.STATE_DIRECTORY,
      configFile: values.config,
      caFile: values.ca,
      tokenFile: values.tokenFile,
      name,
      logPretty: values.logPretty === true,
    }
  } catch (error) {
    throw new KeelsonError('INVALID_ARGUMENT', `${(error as Error).message}; see --help`)
  }
}
