/**
 * Reads each link's LLDP neighbours from lldpd. The daemon listens continuously, so queries are
 * cheap.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { LinkNeighbour } from '@keelson/shared/model'
import { compact } from '../sysfs/index.ts'
import { type Json, parseJson } from './tool-json.ts'

/** Neighbours by link: one, or several where a switch without LLDP stands between. */
export type LldpNeighbours = ReadonlyMap<string, readonly LinkNeighbour[]>

/** Queries lldpd, or returns why that failed. */
export async function queryLldpNeighbours(
  runner: CommandRunner,
  signal?: AbortSignal,
): Promise<LldpNeighbours | string> {
  try {
    // "json0" has the same shape for one link and for many, which "json" has not.
    const args = ['-f', 'json0', 'show', 'neighbors', 'details']
    const { stdout } = await runner.run({ file: 'lldpcli', args, timeoutMs: 5_000, signal })
    return parseNeighbours(stdout)
  } catch (error) {
    signal?.throwIfAborted()
    const { code, message } = KeelsonError.from(error)
    return code === 'FAILED_PRECONDITION' ? message : `lldpd does not answer: ${message}`
  }
}

/** Reads `lldpcli -f json0 show neighbors details`. */
export function parseNeighbours(output: string): LldpNeighbours | string {
  const json = parseJson(output)
  if (json.value === undefined) return 'lldpcli gave no readable answer'

  const heard = json
    .at('lldp')
    .list()
    .flatMap((one) => one.at('interface').list())
    .flatMap((one) => {
      const link = one.at('name').text()
      const neighbour = neighbourOf(one)
      return link === undefined || neighbour === undefined ? [] : [{ link, neighbour }]
    })

  const byLink = Map.groupBy(heard, ({ link }) => link)
  return new Map([...byLink].map(([link, all]) => [link, all.map(({ neighbour }) => neighbour)]))
}

function neighbourOf(one: Json): LinkNeighbour | undefined {
  const chassisId = one.at('chassis', 'id', 'value').text()
  const portId = one.at('port', 'id', 'value').text()
  if (chassisId === undefined || portId === undefined) return undefined

  const untagged = one
    .at('vlan')
    .list()
    .find((vlan) => vlan.at('pvid').text() === 'yes')

  return compact({
    chassisId,
    systemName: one.at('chassis', 'name', 'value').text(),
    portId,
    portDescription: one.at('port', 'descr', 'value').text(),
    vlanId: untagged?.at('vlan-id').count(),
    maxFrameBytes: one.at('port', 'mfs', 'value').count(),
  })
}
