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
  const command = ['lvm', 'fullreport', ...REPORT_ARGUMENTS, name]
  const pendingRead = runLvmTool(runner, configuration, command, READ_COMMAND_LIMITS)
  const text = await ifFound(
    pendingRead.catch((error) => Promise.reject(explainDuplicateName(error, name))),
  )

  return text === undefined ? undefined : parseReport(text)
}

/** Explains LVM's refusal to use volume groups that share a name. Other errors are unchanged. */
function explainDuplicateName(error: unknown, name: string): unknown {
  if (!(error instanceof KeelsonError) || !error.message.includes('Multiple VGs')) return error

  const problem = `several volume groups of this node are called ${name}`
  return new KeelsonError('FAILED_PRECONDITION', problem, {
    details: [...error.details, 'give one another name: vgrename <its uuid> <new name>'],
  })
}

/**
 * Returns a function that reads which devices LVM must not scan. Its result combines the host's
 * filter settings, which are cached until the caller passes `refresh`, with a fresh list of the
 * loop devices that hold Keelson volumes (`volumeLoops`).
 */
export function createFilterReader(
  runner: CommandRunner,
): (refresh?: boolean) => Promise<HostFilter> {
  let cached: Promise<HostFilter> | undefined

  const read = async () => {
    const settings = ['global_filter', 'filter', 'use_devicesfile']
    const args = ['--type', 'full', ...settings.map((name) => `devices/${name}`)]

    // Older LVM versions fail on `use_devicesfile`, but still print the other settings.
    const command = { file: 'lvmconfig', args, ...READ_COMMAND_LIMITS, acceptExitCodes: [0, 5] }
    const { stdout } = await runner.run(command)
    return parseHostFilter(stdout, existsSync('/sys/module/drbd'))
  }

  return (refresh = false) => {
    if (cached === undefined || refresh) {
      const pendingRead = read()
      cached = pendingRead

      // Do not cache a failure, but keep a newer read that has replaced this one.
      pendingRead.catch(() => {
        if (cached === pendingRead) cached = undefined
      })
    }

    return cached.then((filter) => ({ ...filter, volumeLoops: findVolumeLoopPaths() }))
  }
}
