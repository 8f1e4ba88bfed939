/** Checks that the directory of a file pool keeps its data across a reboot. */
import { quoteShellWord, type RemoteHost } from '@keelson/shared/exec'
import type { Report } from '../host/index.ts'
import { type SurveySection, surveyHost } from '../survey/index.ts'
import type { Planned } from './plan-server.ts'

const IN_MEMORY = ['tmpfs', 'ramfs', 'devtmpfs']

/** The directory may not exist yet, and may lie behind a symbolic link. */
function directorySection(path: string): SurveySection<{ realPath: string; fileSystem: string }> {
  return {
    script: `
      path=$(realpath -m ${quoteShellWord(path)}) || exit
      say path "$path/"
      while [ ! -e "$path" ]; do path=$(dirname "$path"); done
      say type "$(stat -f -c %T "$path")"`,

    parse: ({ one }) => ({ realPath: one('path'), fileSystem: one('type') }),
  }
}

/** Checks the pools that the plan would create. */
export async function checkPoolDirectories(
  servers: readonly (Planned & { readonly host: RemoteHost })[],
  report: Report,
): Promise<void> {
  for (const { host, name, plan, survey } of servers) {
    const path = plan.poolDirectory
    if (path === '' || survey.record) continue

    const { fileSystem, realPath } = await surveyHost(host, [directorySection(path)])
    const remedy = 'choose a --pool-directory on a disk, such as /srv/pool'

    if (IN_MEMORY.includes(fileSystem)) {
      report.fail(
        name,
        `${path} is on ${fileSystem}, so a reboot would lose all volumes; ${remedy}`,
      )
    } else if (realPath.startsWith('/tmp/')) {
      report.fail(name, `${path} is in /tmp, which Debian empties at boot; ${remedy}`)
    } else if (realPath.startsWith('/var/tmp/')) {
      report.warn(
        name,
        `Debian 13 deletes files in /var/tmp that are unused for 30 days; ${remedy}`,
      )
    }
  }
}
