/** Reads and restores the NAT link, its tc filters and its nftables tables. */
import type { CommandRunner } from '@keelson/shared/exec'
import { HOST_NAT } from '@keelson/shared/node-items'
import { GATE_BYTECODE, GATE_DIRECTIONS, LIMIT_TABLE, renderRuleset } from './guard.ts'

const { address, bridgePort, hostInterface, macAddress, table } = HOST_NAT

type CommandLine = readonly [file: string, ...args: string[]]

const IP: CommandLine = ['ip', '-json', '-batch', '-']
const TC: CommandLine = ['tc', '-batch', '-']
const TIMEOUT_MS = 60_000
const FORWARDING_FILES = [
  '/proc/sys/net/ipv4/ip_forward',
  `/proc/sys/net/ipv4/conf/${hostInterface}/forwarding`,
]

/** An entry of `ip -json route`. */
export interface DefaultRoute {
  /** Absent for the main table. */
  readonly table?: string
  readonly dev?: string
  readonly flags: readonly string[]
}

/** An entry of `ip -json address`. */
interface Link {
  readonly address: string
  readonly flags: readonly string[]
  readonly addr_info: readonly { readonly local: string; readonly prefixlen: number }[]
}

/** The state of the link and of the routes that its traffic takes. */
export interface NatLink {
  /** It is up, has its addresses and forwards. */
  readonly isConfigured: boolean
  /** In each table, the route with the lowest metric comes first. */
  readonly defaultRoutes: readonly DefaultRoute[]
}

/** Undefined if the link does not exist. */
export async function readLink(runner: CommandRunner): Promise<NatLink | undefined> {
  const output = await query(runner, IP, [
    `address show dev ${hostInterface}`,
    `netconf show dev ${hostInterface}`,
    'route show table all type unicast exact 0.0.0.0/0',
  ])
  if (output === undefined) return undefined

  const [links = '', settings = '', routes = ''] = output.split('\n')
  const [link]: [Link] = JSON.parse(links)
  const families: { family: string; forwarding: boolean }[] = JSON.parse(settings)
  const isConfigured =
    link.flags.includes('UP') &&
    link.address === macAddress &&
    link.addr_info.some(({ local, prefixlen }) => `${local}/${prefixlen}` === address) &&
    families.some(({ family, forwarding }) => family === 'inet' && forwarding)

  return { isConfigured, defaultRoutes: JSON.parse(routes) }
}

/** Whether the link has its tc filter in both directions. */
export async function hasGate(runner: CommandRunner): Promise<boolean> {
  const commands = GATE_DIRECTIONS.map((side) => `filter show dev ${hostInterface} ${side}`)
  const output = (await query(runner, TC, commands)) ?? ''
  const filters = output.split('\n').filter((line) => line.includes(GATE_BYTECODE))
  return filters.length >= GATE_DIRECTIONS.length
}

/** The loaded rules, without counters and dynamic sets. Undefined if a table is missing. */
export async function listRules(runner: CommandRunner): Promise<string | undefined> {
  const list = ['--stateless', '--terse', 'list', 'table']
  const guard = await query(runner, ['nft', ...list, 'netdev', table])
  const nat = guard && (await query(runner, ['nft', ...list, 'inet', table]))
  const limit = nat && (await query(runner, ['nft', ...list, 'inet', LIMIT_TABLE]))
  return limit && guard + nat + limit
}

/** What NAT is set up with. */
export interface NatNode {
  readonly runner: CommandRunner
  /** The rules that the setup wrote, and that the administrator may edit. */
  readonly rulesFile: string
  /** The socket of Open vSwitch's database. */
  readonly socket: string
  /** The most connections that one router may have through the link. */
  connectionLimit(): Promise<number>
}

/** Sets everything up. The order keeps the link closed if any step fails. */
export async function restoreNat(
  { rulesFile, runner, socket }: NatNode,
  connectionLimit: number,
): Promise<void> {
  if ((await readLink(runner)) === undefined) {
    // The userspace datapath would keep reading from the deleted device, and report no error.
    // ovs-vsctl waits until it has let go. The bridge driver then adds the port again.
    await change(
      runner,
      ['ovs-vsctl', `--db=unix:${socket}`, '--if-exists', 'del-port', bridgePort],
      [],
    )
    await change(runner, IP, [
      `link add ${hostInterface} address ${macAddress} type veth peer name ${bridgePort}`,
    ])
  }

  const filter = `pref 1 handle 1 bpf direct-action bytecode "${GATE_BYTECODE}"`
  await change(runner, TC, [
    `qdisc replace dev ${hostInterface} clsact`,
    ...GATE_DIRECTIONS.map((side) => `filter replace dev ${hostInterface} ${side} ${filter}`),
  ])

  await change(runner, ['nft', '-f', '-'], [renderRuleset(rulesFile, connectionLimit)])

  // Forwarding comes after the rules, which keep the node from routing other traffic.
  await change(runner, ['tee', ...FORWARDING_FILES], ['1'])
  await change(runner, IP, [
    `address replace ${address} dev ${hostInterface}`,
    `link set ${hostInterface} address ${macAddress} up`,
    `link set ${bridgePort} up`,
  ])
}

/** Undefined if the object does not exist, which these tools report with exit code 1. */
async function query(
  runner: CommandRunner,
  [file, ...args]: CommandLine,
  lines: readonly string[] = [],
): Promise<string | undefined> {
  const { exitCode, stdout } = await runner.run({
    file,
    args,
    input: asInput(lines),
    acceptExitCodes: [0, 1],
    timeoutMs: TIMEOUT_MS,
  })

  return exitCode === 0 ? stdout : undefined
}

async function change(
  runner: CommandRunner,
  [file, ...args]: CommandLine,
  lines: readonly string[],
): Promise<void> {
  await runner.run({ file, args, input: asInput(lines), timeoutMs: TIMEOUT_MS })
}

function asInput(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('')
}
