/** Validates a VM status report from the engine that runs it, such as KubeVirt. */
import { isIP } from 'node:net'
import {
  type EngineReport,
  eventMessage,
  type GuestAddresses,
  MAX_ITEMS,
  type VirtualMachinePhase,
} from '@keelson/shared/model'
import type { Admission } from '../../common/admission.ts'
import type { CommandOf } from '../../common/command.ts'
import { checkLength, refuseField } from '../../common/rules.ts'

const PHASES: ReadonlySet<VirtualMachinePhase> = new Set([
  'Starting',
  'Running',
  'Migrating',
  'Stopping',
  'Stopped',
  'Failed',
])

const MAX_NAME_LENGTH = 63
const MAX_INTERFACES = MAX_ITEMS.EngineReport.addresses
/** Addresses beyond this number are dropped from each interface. */
const MAX_ADDRESSES = 32

/** Builds the command for an engine's report. No report means that the engine removed the VM. */
export function reportVirtualMachineCommand(
  admission: Admission,
  actor: string,
  name: string,
  report: EngineReport | undefined,
): CommandOf<'ReportVirtualMachine'> {
  const fields = { name, ...(report && { report: admitReport(report) }) }
  return admission.plain('ReportVirtualMachine', actor, fields)
}

/** Validates a VM status report, and returns it with its message and guest addresses sanitized. */
function admitReport(report: EngineReport): EngineReport {
  const { addresses, message, name, phase } = report
  if (name === '' || name.length > MAX_NAME_LENGTH) {
    refuseField('report.name', `an engine name must have 1 to ${MAX_NAME_LENGTH} characters`)
  }

  if (!PHASES.has(phase)) {
    refuseField('report.phase', `${phase} is not one of ${[...PHASES].join(', ')}`)
  }

  checkLength('report.addresses', addresses, MAX_INTERFACES)
  return { ...report, message: eventMessage(message), addresses: addresses.map(sanitizeAddresses) }
}

/** The guest supplies these values, so bad ones are dropped or truncated instead of refused. */
function sanitizeAddresses({ interface: name, ipAddresses }: GuestAddresses): GuestAddresses {
  const valid = ipAddresses.filter((address) => isIP(address) !== 0)
  return { interface: name.slice(0, MAX_NAME_LENGTH), ipAddresses: valid.slice(0, MAX_ADDRESSES) }
}
