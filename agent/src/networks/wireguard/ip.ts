/**
 * Runs iproute2 commands to list links, and to set up or remove WireGuard's interface, routes and
 * routing rules.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { INTERFACE, ROUTING_TABLES, RULE_PRIORITY } from './routing.ts'

/** An entry of `ip -json address`. */
export interface Link {
  readonly ifname: string
  readonly mtu: number
  readonly addr_info: readonly { readonly local?: string }[]
}

/** For one run of `ip` or `wg`. */
export const TIMEOUT_MS = 60_000

/** Runs all commands. Adding what already exists is not an error. */
export async function runBatch(runner: CommandRunner, commands: readonly string[]): Promise<void> {
  if (commands.length === 0) return

  const { exitCode, stderr } = await runner.run({
    file: 'ip',
    args: ['-4', '-force', '-batch', '-'],
    input: `${commands.join('\n')}\n`,
    acceptExitCodes: [0, 1],
    timeoutMs: TIMEOUT_MS,
  })

  const errors = stderr.replaceAll(/^.*File exists\nCommand failed.*$/gm, '').trim()
  if (exitCode === 0 || errors === '') return

  const command = commands[Number(/Command failed -:(\d+)/.exec(errors)?.[1]) - 1] ?? '-batch'
  throw new KeelsonError('FAILED_PRECONDITION', `ip ${command}: ${errors.split('\n')[0]}`)
}

/** All links with their addresses. */
export function listLinks(runner: CommandRunner): Promise<readonly Link[]> {
  return list(runner, ['address', 'show'])
}

/** The link that has the replication address. Raises FAILED_PRECONDITION without one. */
export function findLink(links: readonly Link[], address: string): Link {
  const link = links.find((one) => one.addr_info.some(({ local }) => local === address))
  if (link) return link

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `no interface has the replication address ${address}`,
  )
}

/** Lets the node send plain text again. */
export async function removeRules(runner: CommandRunner): Promise<void> {
  const rules = await list<InTable>(runner, ['-4', 'rule', 'show', 'priority', `${RULE_PRIORITY}`])
  await runBatch(
    runner,
    rules.filter(isOurs).map(({ table }) => `rule delete priority ${RULE_PRIORITY} table ${table}`),
  )
}

/** Removes the interface and the routes. */
export async function removeTunnel(runner: CommandRunner): Promise<void> {
  const links = await listLinks(runner)
  if (links.some(({ ifname }) => ifname === INTERFACE)) {
    await runBatch(runner, [`link delete ${INTERFACE}`])
  }

  const query = ['-4', 'route', 'show', 'table', 'all', 'type', 'unreachable']
  const routes = await list<InTable & { readonly dst: string }>(runner, query)
  await runBatch(
    runner,
    routes.filter(isOurs).map(({ dst, table }) => `route delete unreachable ${dst} table ${table}`),
  )
}

interface InTable {
  readonly table?: string
}

function isOurs({ table }: InTable): boolean {
  return Object.values<number>(ROUTING_TABLES).includes(Number(table))
}

async function list<T>(runner: CommandRunner, query: readonly string[]): Promise<readonly T[]> {
  const args = ['-json', '-Numeric', ...query]
  return JSON.parse((await runner.run({ file: 'ip', args, timeoutMs: TIMEOUT_MS })).stdout)
}
