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

const LONGEST_NAME = 63
const MOST_INTERFACES = MAX_ITEMS.EngineReport.addresses
/** Addresses of one interface that are kept. */
const MOST_ADDRESSES = 32

/** What an engine says of a VM; without a report it has nothing of it any more. */
export function reportVirtualMachineCommand(
  admission: Admission,
  actor: string,
  name: string,
  report: EngineReport | undefined,
): CommandOf<'ReportVirtualMachine'> {
  const fields = { name, ...(report && { report: admitReport(report) }) }
  return admission.plain('ReportVirtualMachine', actor, fields)
}

function admitReport(report: EngineReport): EngineReport {
  const { addresses, message, name, phase } = report
  if (name === '' || name.length > LONGEST_NAME) {
    refuseField('report.name', `an engine name must have 1 to ${LONGEST_NAME} characters`)
  }

  if (!PHASES.has(phase)) {
    refuseField('report.phase', `${phase} is not one of ${[...PHASES].join(', ')}`)
  }

  checkLength('report.addresses', addresses, MOST_INTERFACES)
  return { ...report, message: eventMessage(message), addresses: addresses.map(withoutNonsense) }
}

/** Guests say what they like; that is no reason to refuse what the engine says. */
function withoutNonsense({ interface: name, ipAddresses }: GuestAddresses): GuestAddresses {
  const valid = ipAddresses.filter((address) => isIP(address) !== 0)
  return { interface: name.slice(0, LONGEST_NAME), ipAddresses: valid.slice(0, MOST_ADDRESSES) }
}
