/** Parses the command line of keelson-sim-agent, and generates the names of its simulated nodes. */
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { KeelsonError } from '@keelson/shared/errors'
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

/** What `--help` prints. */
export const SIM_HELP = `keelson-sim-agent simulates nodes: the real agent, over invented hardware and disks

Usage:
  keelson-sim-agent run --data DIR [flags]         run the nodes
  keelson-sim-agent stop HOST --data DIR           cut the power of a node
  keelson-sim-agent start HOST --data DIR          switch it on again
${faultCommandsHelp()}
  keelson-sim-agent mend HOST --data DIR           it is well again
  keelson-sim-agent list --data DIR                show the nodes

Flags of run:
  --server HOST:PORT[,…]  the coordinators (env KEELSON_SERVER; default 127.0.0.1:7443)
  --join-token-file FILE  join token for all the nodes, or env KEELSON_JOIN_TOKEN
  --count N               nodes (default 24)
  --racks N               racks the nodes are spread over, at most 26 (default 3)
  --name-prefix NAME      nodes are called NAME-a-01, NAME-b-01, … (default sim)
  --pool-size SIZE        size of each node's disk (default 1TiB)
  --ephemeral             keep disks and ledgers in memory: gone with the process, and quicker
  --copy-speed SIZE       how much of a volume is copied in a second (default 20GiB)
  --written PERCENT       how much of a thin volume its users have written (default 0)
  --log-level LEVEL       trace, debug, info, warn, error (default info)
  --log-pretty            readable lines instead of JSON

A simulated node accepts FILE and FILE_THIN pools under any path, and LVM_THIN pools on its disks;
what is in them exists in the simulation only. Everything is kept in DIR (unless ephemeral), so the
nodes are the same after a restart.
`

function faultCommandsHelp(): string {
  const lines = Object.entries(HARDWARE_FAULTS).map(([name, meaning]) => {
    const usage = `keelson-sim-agent ${name} HOST --data DIR`
    return `  ${usage.padEnd(48)} ${meaning}`
  })

  return lines.join('\n')
}

/** Reads the command line; raises INVALID_ARGUMENT. */
export function parseSimInvocation(args: readonly string[], env: Environment = {}): SimInvocation {
  const { values, positionals } = parse(args)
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

  const tokenFile = values['join-token-file']
  return {
    command,
    options: {
      dataDirectory,
      servers: checkServers(values.server ?? env.KEELSON_SERVER ?? '127.0.0.1:7443'),
      joinTokenFile: tokenFile === undefined ? undefined : resolve(tokenFile),
      joinToken: env.KEELSON_JOIN_TOKEN || undefined,
      count: count('--count', values.count, 10_000),
      racks: count('--racks', values.racks, 26),
      namePrefix: checkName('host', values['name-prefix'], 50),
      poolBytes: parseSize(values['pool-size']),
      ephemeral: values.ephemeral,
      copyBytesPerSecond: parseSize(values['copy-speed']),
      writtenPercent: count('--written', values.written, 60, 0),
      logLevel: parseLogLevel(values['log-level']),
      logPretty: values['log-pretty'],
    },
  }
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        data: { type: 'string' },
        server: { type: 'string' },
        'join-token-file': { type: 'string' },
        count: { type: 'string', default: '24' },
        racks: { type: 'string', default: '3' },
        'name-prefix': { type: 'string', default: 'sim' },
        'pool-size': { type: 'string', default: '1TiB' },
        ephemeral: { type: 'boolean', default: false },
        'copy-speed': { type: 'string', default: '20GiB' },
        written: { type: 'string', default: '0' },
        'log-level': { type: 'string', default: 'info' },
        'log-pretty': { type: 'boolean', default: false },
        help: { type: 'boolean', short: 'h', default: false },
        version: { type: 'boolean', default: false },
      },
    })
  } catch (cause) {
    throw usage((cause as Error).message)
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
