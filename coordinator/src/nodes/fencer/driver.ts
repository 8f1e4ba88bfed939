/** The interface that the IPMI and Redfish power drivers implement, and their shared helpers. */

/** Access to one BMC. */
export interface BmcDriver {
  /** Program of the package fence-agents. */
  readonly agent: string
  readonly agentOptions: Readonly<Record<string, string>>
  readonly env: Readonly<Record<string, string>>
  /**
   * The system's UUID or serial number, as `identifyBy` selects; empty if the BMC reports none.
   * Fence agents cannot read either.
   */
  identify(signal: AbortSignal): Promise<string>
}

/** Upper limit for a tool. A command's own deadline, which aborts its signal, is shorter. */
export const TOOL_TIMEOUT_MS = 120_000

/** The last line that a tool printed, without the timestamp that fence agents add. */
export function lastLine(output: string): string {
  const lines = output.split('\n').map((line) => line.replace(/^.*ERROR: /, '').trim())
  return lines.findLast((line) => line !== '' && !line.startsWith('Please use')) ?? 'no output'
}
