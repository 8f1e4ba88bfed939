/** Predicts how the failure or reboot of a node affects data, VMs and the control plane. */
export {
  type ControlPlane,
  type ControlPlaneMember,
  controlPlaneBlockers,
} from '../node/control-plane.ts'
export { failureTolerance, withFailover } from './tolerance.ts'
