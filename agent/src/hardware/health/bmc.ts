/**
 * Queries the BMC with ipmitool. A query takes seconds to minutes, so it runs rarely and in the
 * background.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { BmcFacts } from '@keelson/shared/model'
import { colonLines, compact, nonEmptyText, uint } from '../sysfs/index.ts'
import { type BmcSensors, parseSensors } from './bmc-sensors.ts'

/** The data that the BMC returned. */
export interface BmcQueryResult extends BmcSensors {
  readonly facts: BmcFacts
  readonly eventLogUsedPercent?: number
  /** Facts that the BMC did not report, by path. */
  readonly gaps: ReadonlyMap<string, string>
}

const TIMEOUT_MS = 180_000

/** Runs the queries in sequence. Throws only when aborted. */
export async function queryBmc(
  runner: CommandRunner,
  signal?: AbortSignal,
): Promise<BmcQueryResult> {
  const gaps = new Map<string, string>()

  const ask = async (path: string, ...args: readonly string[]) => {
    try {
      return (await runner.run({ file: 'ipmitool', args, timeoutMs: TIMEOUT_MS, signal })).stdout
    } catch (error) {
      signal?.throwIfAborted()
      gaps.set(path, KeelsonError.from(error).message)
      return ''
    }
  }

  const controller = await ask('firmware', 'mc', 'info')
  // What cannot be started, or is not answered at all, is not asked four times.
  if (controller === '') return { facts: { present: true }, sensors: [], critical: [], gaps }

  const lan = await ask('address', 'lan', 'print')
  const sensors = parseSensors(await ask('sensors', 'sdr', 'elist'))
  const log = colonLines(await ask('eventLog', 'sel', 'info'))
  return compact({
    facts: parseBmc(controller, lan),
    ...sensors,
    eventLogUsedPercent: uint(log.get('Percent Used')?.replace('%', '')),
    gaps,
  })
}

/** Reads `ipmitool mc info` and `ipmitool lan print`. */
export function parseBmc(controller: string, lan: string): BmcFacts {
  const about = colonLines(controller)
  const net = colonLines(lan)
  const known = (text: string | undefined) =>
    text === undefined || /^(unknown\b.*|0\.0\.0\.0|[0:]+)$/i.test(text)
      ? undefined
      : nonEmptyText(text)

  const source = known(net.get('IP Address Source'))
  const vlan = net.get('802.1q VLAN ID')
  return compact({
    present: true,
    address: known(net.get('IP Address')),
    addressSource: source?.replace(/ Address$/, '').toLowerCase(),
    mac: known(net.get('MAC Address'))?.toLowerCase(),
    vlanId: vlan === 'Disabled' ? 0 : uint(vlan),
    firmware: known(about.get('Firmware Revision')),
    vendor: known(about.get('Manufacturer Name')),
    product: known(about.get('Product Name'))?.replace(/ \(0x[0-9a-f]+\)$/i, ''),
    ipmiVersion: known(about.get('IPMI Version')),
  })
}
