/**
 * Collects VM usage and port traffic counters from the VM and network modules, for the node's
 * metrics.
 */
import type { Gap, HardwareReadings, MachineReadings, PortReadings } from '@keelson/shared/model'
import type { ToolProbe } from './health/index.ts'
import { compact } from './sysfs/index.ts'

/** Provides the resource usage of the node's VMs. */
export interface VmUsageSource {
  readonly probe: ToolProbe
  /** What was read last; undefined where there is no libvirt. */
  current(): MachineReadings | undefined
  /** Why nothing could be read the last time. */
  problem(): string | undefined
}

export interface PortCounters {
  readonly probe: ToolProbe
  /** What was read since the last call, if anything. */
  take(): PortReadings | undefined
  /** Why nothing could be read the last time. */
  problem(): string | undefined
}

/** An absent source contributes neither metrics nor a gap. */
export interface GuestUsage {
  readonly ports?: PortCounters
  readonly machines?: VmUsageSource
}

/** The latest counters, and a gap for each source that failed. */
export function readGuestUsage({
  ports,
  machines,
}: GuestUsage): Pick<HardwareReadings, 'ports' | 'machines' | 'gaps'> {
  const gap = (path: string, reason: string | undefined): Gap[] =>
    reason ? [{ path, reason }] : []

  return {
    ...compact({ ports: ports?.take(), machines: machines?.current() }),
    gaps: [...gap('ports', ports?.problem()), ...gap('machines', machines?.problem())],
  }
}
