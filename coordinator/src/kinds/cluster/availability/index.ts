/** Predicts how the failure or reboot of a node affects data, VMs and the control plane. */

export { lossOf } from '../fencing/volume-loss.ts'
export {
  type ControlPlane,
  type ControlPlaneMember,
  controlPlaneBlockers,
} from '../node/control-plane.ts'
export { forecastLoss } from './forecast.ts'
export { checkWithForecast, firstResultWithForecast } from './placement-results.ts'
export { failureTolerance } from './tolerance.ts'
