/** Reads and switches a server's power over IPMI 2.0 LAN, through fence_ipmilan and ipmitool. */
import { fileURLToPath } from 'node:url'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Bmc } from './config.ts'
import { type BmcDriver, SWITCH_SECONDS } from './driver.ts'

/** Takes the password from the environment; fence_ipmilan would pass it as an argument. */
const IPMITOOL = fileURLToPath(new URL('../../../../deploy/bin/ipmitool-env', import.meta.url))
/** The lowest level that may switch the power, so that a read-only account fails at login. */
const PRIVILEGE = 'operator'
const GET_SYSTEM_GUID = ['raw', '0x06', '0x37']
/** Upper limit for a tool. A command's own deadline, which aborts its signal, is shorter. */
const TOOL_TIMEOUT_MS = 120_000
const SUCCESS = { on: /^Success: /m, off: /^Success: /m, status: /^Status: (ON|OFF)$/m }

/** The driver for an ipmi:// address. */
export function ipmiDriver(bmc: Bmc, runner: CommandRunner, signal: AbortSignal): BmcDriver {
  const { url, username } = bmc
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const port = url.port || '623'
  const cipher = String(bmc.cipher)
  const env = { IPMI_PASSWORD: bmc.password }

  async function ipmitool(command: readonly string[]): Promise<string> {
    const target = ['-I', 'lanplus', '-H', host, '-p', port, '-C', cipher]
    const { exitCode, stderr, stdout } = await runner.run({
      file: 'ipmitool',
      // Only -v distinguishes a rejected login from an unresponsive BMC.
      args: [...target, '-U', username, '-L', PRIVILEGE, '-E', '-v', ...command],
      env,
      signal,
      timeoutMs: TOOL_TIMEOUT_MS,
      acceptExitCodes: [0, 1],
    })
    if (exitCode === 0 || stdout.includes('Product Serial')) return stdout
    throw new KeelsonError('UNAVAILABLE', explain(stderr))
  }

  /** Returns the agent's result line. Exit code 2 means either "off" or a usage error. */
  async function runAgent(action: keyof typeof SUCCESS): Promise<string> {
    const options = Object.entries({
      ip: host,
      ipport: port,
      username,
      lanplus: '1',
      cipher,
      privlvl: PRIVILEGE,
      ipmitool_path: IPMITOOL,
      power_wait: 0,
      power_timeout: SWITCH_SECONDS,
      action,
    })

    const { stderr, stdout } = await runner.run({
      file: 'fence_ipmilan',
      args: [],
      // The agent removes one pair of quotes, which preserves spaces and quotes in a value.
      input: options.map(([key, value]) => `${key}="${value}"\n`).join(''),
      env,
      signal,
      timeoutMs: TOOL_TIMEOUT_MS,
      acceptExitCodes: [0, 1, 2],
    })

    const [result] = SUCCESS[action].exec(stdout) ?? []
    if (result !== undefined) return result
    throw new KeelsonError('UNAVAILABLE', `fence_ipmilan ${action}: ${lastLine(stderr)}`)
  }

  return {
    readPower: async () => ((await runAgent('status')) === 'Status: OFF' ? 'Off' : 'On'),
    async switchPower(wanted) {
      await runAgent(wanted === 'On' ? 'on' : 'off')
    },
    async identify() {
      if (bmc.identifyBy === 'uuid') return (await ipmitool(GET_SYSTEM_GUID)).replace(/\s/g, '')

      const fru = await ipmitool(['fru', 'print', '0'])
      return /^ *Product Serial *:(.*)$/m.exec(fru)?.[1]?.trim() ?? ''
    },
  }
}

function explain(stderr: string): string {
  if (/Set Session Privilege|unauthorized role/.test(stderr)) {
    return 'the BMC account lacks the Operator privilege'
  }

  if (/RAKP/.test(stderr)) return 'the BMC rejected the user name or password'
  if (/open session response/.test(stderr)) return 'the BMC rejected the session; check "cipher"'
  if (/Get Auth Capabilities/.test(stderr)) return 'the BMC does not answer'
  return `ipmitool failed: ${lastLine(stderr)}`
}

/** The last line that a tool printed, without the timestamp that fence agents add. */
function lastLine(output: string): string {
  const lines = output.split('\n').map((line) => line.replace(/^.*ERROR: /, '').trim())
  return lines.findLast((line) => line !== '' && !line.startsWith('Please use')) ?? 'no output'
}
