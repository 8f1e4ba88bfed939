/** What the `cluster-init` scenario needs of a lab, on QEMU or User Mode Linux. */
import type { LabHost } from './host.ts'
import type { Lab } from './lab.ts'

/** A server with the data disk `d1`. */
export type LabServer = Pick<
  LabHost,
  | 'name'
  | 'address'
  | 'pid'
  | 'sh'
  | 'ok'
  | 'write'
  | 'waitFor'
  | 'boot'
  | 'powerCut'
  | 'reinstall'
  | 'disk'
  | 'setClockAhead'
>

/** The servers and their network. */
export interface ServerLab
  extends AsyncDisposable,
    Pick<Lab, 'directory' | 'accelerator' | 'cut' | 'heal'> {
  readonly hosts: readonly LabServer[]
  /** The path of a network namespace whose bridge `lan` replaces the lab's switch. */
  readonly namespace?: string
  host(name: string): LabServer
}
