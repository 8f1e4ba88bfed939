/** Runs one command against a BMC: verify its identity, switch, and read the state back. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { BmcCommand, BmcResult } from '@keelson/shared/model'
import type { Bmc } from './config.ts'
import { type BmcDriver, lastLine, TOOL_TIMEOUT_MS } from './driver.ts'
import { ipmiDriver } from './ipmi.ts'
import { redfishDriver } from './redfish.ts'

/** The agent polls until the state changes, within the command's deadline. */
const AGENT_TIMING = { power_wait: '0', power_timeout: '40' }
const SUCCESS = { on: /^Success: /m, off: /^Success: /m, status: /^Status: (ON|OFF)$/m }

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
  const driver = bmc.url.protocol === 'ipmi:' ? ipmiDriver(bmc, runner) : redfishDriver(bmc)
  try {
    verifyIdentity(bmc, command[bmc.identifyBy], await driver.identify(signal))
    if (switchTo === 'On') await runAgent(driver, 'on', runner, signal)
    if (switchTo === 'Off') await runAgent(driver, 'off', runner, signal)
    const status = await runAgent(driver, 'status', runner, signal)
    return { id, state: status === 'Status: OFF' ? 'Off' : 'On', error: '' }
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
  if (!(isUuid ? isSameUuid(expected, reported) : expected === reported))
    refuse(`the BMC belongs to another server: its ${noun} is ${reported}, not ${expected}`)
}

/** BMCs use any of three byte orders: those of RFC 4122, SMBIOS and the IPMI specification. */
function isSameUuid(expected: string, reported: string): boolean {
  const reverse = (hex: string): string => Buffer.from(hex, 'hex').reverse().toString('hex')
  const groups = expected.toLowerCase().split('-')
  const smbios = groups.map((group, index) => (index < 3 ? reverse(group) : group))
  const encodings = [groups.join(''), smbios.join(''), reverse(groups.join(''))]
  return encodings.includes(reported.toLowerCase().replaceAll('-', ''))
}

/** Returns the agent's result line. Exit code 2 means either "off" or a usage error. */
async function runAgent(
  { agent, agentOptions, env }: BmcDriver,
  action: keyof typeof SUCCESS,
  runner: CommandRunner,
  signal: AbortSignal,
): Promise<string> {
  const options = Object.entries({ ...agentOptions, ...AGENT_TIMING, action })
  const { stderr, stdout } = await runner.run({
    file: agent,
    args: [],
    // The agent removes one pair of quotes, which preserves spaces and quotes in a password.
    input: options.map(([key, value]) => `${key}="${value}"\n`).join(''),
    env,
    signal,
    timeoutMs: TOOL_TIMEOUT_MS,
    acceptExitCodes: [0, 1, 2],
  })
  const [result] = SUCCESS[action].exec(stdout) ?? []
  if (result !== undefined) return result
  throw new KeelsonError('UNAVAILABLE', `${agent} ${action}: ${lastLine(stderr)}`)
}
