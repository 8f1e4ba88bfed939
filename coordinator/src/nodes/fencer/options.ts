/** Flags of keelson-fencer. Secrets come from files, never from the command line. */
import { hostname } from 'node:os'
import { parseArgs } from 'node:util'
import { KeelsonError } from '@keelson/shared/errors'
import { checkName } from '@keelson/shared/model'

const DIRECTORY = '/etc/keelson/fencer'

/** What `--help` prints. */
export const FENCER_HELP = `keelson-fencer powers failed nodes off through their BMCs, so that their VMs and volumes can fail over

Usage:
  keelson-fencer run [flags]

Flags:
  --server HOST:PORT[,…]  coordinator addresses (env KEELSON_SERVER; default 127.0.0.1:7443)
  --config FILE           BMC addresses and credentials (default ${DIRECTORY}/bmcs.yaml)
  --ca FILE               cluster CA certificate, PEM (default ${DIRECTORY}/ca.pem)
  --token-file FILE       API token with the role fencer (default ${DIRECTORY}/token)
  --data DIR              existing directory for learned coordinator addresses (env STATE_DIRECTORY; default: not saved)
  --name NAME             name of this fencer; on a node, the node's name (default: the short host name)
  --log-pretty            log readable lines instead of JSON

Example:
  keelson-fencer run --server 10.0.0.1:7443,10.0.0.2:7443,10.0.0.3:7443
`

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

const FLAGS = {
  server: { type: 'string' },
  config: { type: 'string', default: `${DIRECTORY}/bmcs.yaml` },
  ca: { type: 'string', default: `${DIRECTORY}/ca.pem` },
  'token-file': { type: 'string', default: `${DIRECTORY}/token` },
  data: { type: 'string' },
  name: { type: 'string' },
  'log-pretty': { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h' },
  version: { type: 'boolean' },
} as const

/** Reads the command line; throws INVALID_ARGUMENT. */
export function parseFencerOptions(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): FencerOptions | 'help' | 'version' {
  try {
    const { positionals, values } = parseArgs({ args, allowPositionals: true, options: FLAGS })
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
      tokenFile: values['token-file'],
      name,
      logPretty: values['log-pretty'],
    }
  } catch (error) {
    throw new KeelsonError('INVALID_ARGUMENT', `${(error as Error).message}; see --help`)
  }
}
