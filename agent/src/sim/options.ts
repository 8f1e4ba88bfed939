/** Parses the command line of keelson-sim-agent, and generates the names of its simulated nodes. */
import { resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { defineProgram, helpOf, parseFlags } from '@keelson/shared/flags'
import type { LogLevel } from '@keelson/shared/logging'
import { checkName, parseSize } from '@keelson/shared/model'
import { checkServers, type Environment, parseLogLevel } from '../config/index.ts'
import { HARDWARE_FAULTS, type HardwareFault } from './hardware-faults.ts'

/** Commands for a single running node. */
const NODE_COMMANDS = [
  'stop',
  'start',
  'mend',
  ...(Object.keys(HARDWARE_FAULTS) as HardwareFault[]),
] as const

export type NodeCommand = (typeof NODE_COMMANDS)[number]

/** What the process was asked to do. */
export type SimInvocation =
  | { readonly command: 'run'; readonly options: SimOptions }
  | { readonly command: 'list'; readonly dataDirectory: string }
  | { readonly command: NodeCommand; readonly dataDirectory: string; readonly host: string }
  | { readonly command: 'help' | 'version' }

/** Options of the node simulation. */
export interface SimOptions {
  readonly dataDirectory: string
  readonly servers: readonly string[]
  readonly joinTokenFile: string | undefined
  readonly joinToken: string | undefined
  /** Total number of nodes. */
  readonly count: number
  readonly racks: number
  readonly namePrefix: string
  /** Size of each node's disk. */
  readonly poolBytes: number
  /** Keep disks and ledgers in memory only. */
  readonly ephemeral: boolean
  /** How fast a copy of a volume is made, in bytes a second. */
  readonly copyBytesPerSecond: number
  /** Usual part of a thin volume that its users have written, in percent. */
  readonly writtenPercent: number
  readonly logLevel: LogLevel
  readonly logPretty: boolean
}

const NOTES = `A simulated node accepts FILE and FILE_THIN pools under any path, and LVM_THIN pools on its disks;
what is in them exists in the simulation only. Everything is kept in DIR (unless ephemeral), so the
nodes are the same after a restart.`

function program() {
  const nodeCommands = {
    stop: 'cut the power of a node',
    start: 'switch it on again',
    ...HARDWARE_FAULTS,
    mend: 'it is well again',
  }

  const form = (words: string, meaning: string) => `${words.padEnd(28)} ${meaning}`

  return defineProgram({
    name: 'keelson-sim-agent',
    summary: 'Simulates nodes: the real agent, over invented hardware and disks.',
    usages: [
      form('run --data DIR [flags]', 'run the nodes'),
      ...Object.entries(nodeCommands).map(([name, meaning]) =>
        form(`${name} HOST --data DIR`, meaning),
      ),
      form('list --data DIR', 'show the nodes'),
    ],
    notes: NOTES,
  })
    .option('--version', 'print the version')
    .option('--data <DIR>', 'data directory')
    .optionsGroup('Flags of run:')
    .option(
      '--server <HOST:PORT[,…]>',
      'the coordinators (env KEELSON_SERVER; default 127.0.0.1:7443)',
    )
    .option('--join-token-file <FILE>', 'join token for all the nodes, or env KEELSON_JOIN_TOKEN')
    .option('--count <N>', 'nodes', '24')
    .option('--racks <N>', 'racks the nodes are spread over, at most 26', '3')
    .option('--name-prefix <NAME>', 'nodes are called NAME-a-01, NAME-b-01, …', 'sim')
    .option('--pool-size <SIZE>', "size of each node's disk", '1TiB')
    .option('--ephemeral', 'keep disks and ledgers in memory: gone with the process, and quicker')
    .option('--copy-speed <SIZE>', 'how much of a volume is copied in a second', '20GiB')
    .option('--written <PERCENT>', 'how much of a thin volume its users have written', '0')
    .option('--log-level <LEVEL>', 'trace, debug, info, warn, error', 'info')
    .option('--log-pretty', 'log readable lines instead of JSON')
}

/** What `--help` prints. */
export const simHelp = (): string => helpOf(program())

/** Reads the command line; raises INVALID_ARGUMENT. */
export function parseSimInvocation(args: readonly string[], env: Environment = {}): SimInvocation {
  const { values, positionals } = parseFlags(program(), args)
  if (values.help) return { command: 'help' }
  if (values.version) return { command: 'version' }

  const [command, host, ...rest] = positionals
  if (command === undefined) return { command: 'help' }
  if (rest.length > 0) throw usage(`unexpected "${rest[0]}"`)
  if (values.data === undefined) throw usage('--data is missing')

  const dataDirectory = resolve(values.data)
  const nodeCommand = NODE_COMMANDS.find((known) => known === command)
  if (nodeCommand) {
    if (host === undefined) throw usage(`${command} takes the name of a node`)
    return { command: nodeCommand, dataDirectory, host }
  }

  if (host !== undefined) throw usage(`unexpected "${host}"`)
  if (command === 'list') return { command, dataDirectory }
  if (command !== 'run') throw usage(`unknown command "${command}"`)

  const tokenFile = values.joinTokenFile
  return {
    command,
    options: {
      dataDirectory,
      servers: checkServers(values.server ?? env.KEELSON_SERVER ?? '127.0.0.1:7443'),
      joinTokenFile: tokenFile === undefined ? undefined : resolve(tokenFile),
      joinToken: env.KEELSON_JOIN_TOKEN || undefined,
      count: count('--count', values.count, 10_000),
      racks: count('--racks', values.racks, 26),
      namePrefix: checkName('host', values.namePrefix, 50),
      poolBytes: parseSize(values.poolSize),
      ephemeral: values.ephemeral === true,
      copyBytesPerSecond: parseSize(values.copySpeed),
      writtenPercent: count('--written', values.written, 60, 0),
      logLevel: parseLogLevel(values.logLevel),
      logPretty: values.logPretty === true,
    },
  }
}

function count(flag: string, text: string, maximum: number, minimum = 1): number {
  const value = text.trim() === '' ? Number.NaN : Number(text)
  if (Number.isInteger(value) && value >= minimum && value <= maximum) return value
  throw usage(`${flag} "${text}" is not a whole number from ${minimum} to ${maximum}`)
}

/** A node to simulate. */
export interface SimulatedNodeName {
  readonly name: string
  readonly rack: string
}

/** Node names, alternating between racks: sim-a-01, sim-b-01, sim-c-01, sim-a-02, … */
export function simulatedNodeNames({ count, racks, namePrefix }: SimOptions): SimulatedNodeName[] {
  return Array.from({ length: count }, (_, index) => {
    const letter = String.fromCharCode('a'.charCodeAt(0) + (index % racks))
    const number = String(Math.floor(index / racks) + 1).padStart(2, '0')
    return { name: `${namePrefix}-${letter}-${number}`, rack: `rack-${letter}` }
  })
}

function usage(message: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', message)
}
