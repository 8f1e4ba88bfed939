/** The leader's side of power control: fencer sessions, BMC checks and automatic fencing. */
export type { FencerSession } from './fencers.ts'
export { type PowerControl, startPowerControl } from './power-control.ts'
