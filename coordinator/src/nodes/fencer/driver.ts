/** The interface that the IPMI and Redfish power drivers implement. */

/** A server's power. One that is still powering off is On. */
export type Power = 'On' | 'Off'

/** Access to one BMC, for one command. Methods reject when that command's signal aborts. */
export interface BmcDriver {
  /** The system's UUID or serial number, as `identifyBy` selects; empty if the BMC reports none. */
  identify(): Promise<string>
  readPower(): Promise<Power>
  /** Resolves once the BMC reports the state, which it may do already. */
  switchPower(wanted: Power): Promise<void>
}

/** How long a BMC has to reach a requested state, within the command's deadline. */
export const SWITCH_SECONDS = 40
