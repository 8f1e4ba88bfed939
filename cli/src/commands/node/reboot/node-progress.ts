/** The type that holds one node's progress in a rolling reboot. */
import type { KeelsonError } from '@keelson/shared/errors'
import type { RebootStage } from './plan.ts'

/** A node and its progress. */
export interface NodeRebootProgress {
  readonly name: string
  stage: RebootStage
  /** What it waits for; may be empty. */
  text: string
  /** When stage or text changed, in epoch milliseconds. */
  changedAt: number
  /** When its turn came in this command. */
  beganAt?: number
  isBegun: boolean
  isTold: boolean
  failure?: KeelsonError
  /** Nothing more is done with it. */
  isLeft: boolean
}
