/** Runs one command against a BMC: verify its identity, switch, and read the state back. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { BmcCommand, BmcResult } from '@keelson/shared/model'
import type { Bmc } from './config.ts'
import { ipmiDriver } from './ipmi.ts'
import { redfishDriver } from './redfish.ts'

/** Never rejects: any failure gives the state Unknown. */
export async function runBmcCommand(
  bmc: Bmc,
  command: BmcCommand,
  runner: CommandRunner,
  stop: AbortSignal,
): Promise<BmcResult> {
  const { id, switchTo, timeoutMs } = command
  const deadline = AbortSignal.timeout(timeoutMs)
  const signal = AbortSignal.any([stop, deadline])
  const driver =
    bmc.url.protocol === 'ipmi:' ? ipmiDriver(bmc, runner, signal) : redfishDriver(bmc, signal)

  try {
    verifyIdentity(bmc, command[bmc.identifyBy], await driver.identify())
    if (switchTo === 'On' || switchTo === 'Off') await driver.switchPower(switchTo)
    return { id, state: await driver.readPower(), error: '' }
  } catch (cause) {
    const timedOut = `the BMC did not answer within ${timeoutMs / 1_000} s`
    return { id, state: 'Unknown', error: deadline.aborted ? timedOut : errorChain(cause) }
  }
}

function verifyIdentity({ identifyBy, node }: Bmc, expected: string, reported: string): void {
  const isUuid = identifyBy === 'uuid'
  const noun = isUuid ? 'system UUID' : 'serial number'
  const hint = `try "identifyBy: ${isUuid ? 'serial' : 'uuid'}"`

  const refuse = (message: string): never => {
    throw new KeelsonError('FAILED_PRECONDITION', message)
  }

  if (expected === '') refuse(`the inventory has no unique ${noun} for ${node}; ${hint}`)
  if (reported === '') refuse(`the BMC reports no ${noun}; ${hint}`)

  if (!(isUuid ? isSameUuid(expected, reported) : expected === reported)) {
    refuse(`the BMC belongs to another server: its ${noun} is ${reported}, not ${expected}`)
  }
}

/** BMCs use any of three byte orders: those of RFC 4122, SMBIOS and the IPMI specification. */
function isSameUuid(expected: string, reported: string): boolean {
  const reverse = (hex: string): string => Buffer.from(hex, 'hex').reverse().toString('hex')
  const groups = expected.toLowerCase().split('-')
  const smbios = groups.map((group, index) => (index < 3 ? reverse(group) : group))
  const encodings = [groups.join(''), smbios.join(''), reverse(groups.join(''))]
  return encodings.includes(reported.toLowerCase().replaceAll('-', ''))
}
