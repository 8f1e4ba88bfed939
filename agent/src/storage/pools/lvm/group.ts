/** Reads volume groups and the relevant host settings. */

import { existsSync } from 'node:fs'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { findVolumeLoopPaths } from '../node-devices.ts'
import { READ_COMMAND_LIMITS, runLvmTool } from './command.ts'
import { type HostFilter, lvmConfiguration, parseHostFilter } from './filter.ts'
import { parseReport, REPORT_ARGUMENTS, type VolumeGroup } from './report.ts'

/** Reads a volume group; undefined when there is none of that name. */
export async function readGroup(
  runner: CommandRunner,
  hostFilter: () => Promise<HostFilter>,
  name: string,
): Promise<VolumeGroup | undefined> {
  const configuration = lvmConfiguration(await hostFilter())
  const line = ['lvm', 'fullreport', ...REPORT_ARGUMENTS, name]
  const reading = runLvmTool(runner, configuration, line, READ_COMMAND_LIMITS)
  const text = await ifFound(reading.catch((error) => Promise.reject(explainTwins(error, name))))
  return text === undefined ? undefined : parseReport(text)
}

/** LVM refuses to touch groups that share a name, and so do we: one of them is not ours. */
function explainTwins(error: unknown, name: string): unknown {
  if (!(error instanceof KeelsonError) || !error.message.includes('Multiple VGs')) return error

  const problem = `several volume groups of this node are called ${name}`
  return new KeelsonError('FAILED_PRECONDITION', problem, {
    details: [...error.details, 'give one another name: vgrename <its uuid> <new name>'],
  })
}

/** Reads the host's filter on first use, and again if the caller passes `anew`. */
export function createFilterReader(runner: CommandRunner): (anew?: boolean) => Promise<HostFilter> {
  let known: Promise<HostFilter> | undefined

  const read = async () => {
    const settings = ['global_filter', 'filter', 'use_devicesfile']
    const args = ['--type', 'full', ...settings.map((name) => `devices/${name}`)]

    // Older versions do not know the last one, say so, and print the others.
    const command = { file: 'lvmconfig', args, ...READ_COMMAND_LIMITS, acceptExitCodes: [0, 5] }
    const { stdout } = await runner.run(command)
    return parseHostFilter(stdout, existsSync('/sys/module/drbd'))
  }

  return (anew = false) => {
    if (known === undefined || anew) {
      const reading = read()
      known = reading
      reading.catch(() => {
        if (known === reading) known = undefined
      })
    }

    return known.then((filter) => ({ ...filter, volumeLoops: findVolumeLoopPaths() }))
  }
}
