/** Tests the question for a pool's disks, and the check of its directory. */
import { execFileSync } from 'node:child_process'
import { mkdtempDisposable, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { createTestTerminal } from '../../testing/index.ts'
import type { Session } from '../../verb/index.ts'
import { createReport, problemLines } from '../host/index.ts'
import { askForDisks } from './choose-disks.ts'
import { NO_ANSWERS, surveyedServer } from './fixture.ts'
import { planInit } from './plan.ts'
import { wipesDisks } from './plan-server.ts'
import { checkPoolDirectories } from './pool-directory.ts'

describe('choosing the pool for a server without a blank disk', () => {
  const used = 'devices\t{"blockdevices":[{"name":"sdb","size":1073741824,"fstype":"xfs"}]}'
  const servers = [surveyedServer(1), surveyedServer(2, used)]

  async function planWith(...replies: string[]) {
    const terminal = { ...createTestTerminal(), ask: async () => replies.shift() ?? '' }
    const answers = await askForDisks({ terminal } as unknown as Session, servers, NO_ANSWERS)
    const report = createReport()
    const planned = planInit(servers, answers, report).servers

    expect(problemLines(report.problems, 'fails')).toEqual([])

    const pools = planned.map(({ plan }) => plan.disks.join() || plan.poolDirectory)
    return { pools, wipes: wipesDisks(planned[1]!, answers), shown: terminal.output.stderr }
  }

  it('accepts a disk that contains data once the user confirms the wipe', async () => {
    expect(await planWith('sda', 'sdz', '/dev/sdc', 'y')).toEqual({
      pools: ['/dev/disk/by-id/ata-B', '/dev/sdc'],
      wipes: true,
      shown: expect.stringMatching(
        /n2 has no blank.*sdb \(1GiB, xfs\).*sda is in use.*sdz is not/s,
      ),
    })
  })

  it('accepts a directory instead of a disk, while another server still uses its blank disk', async () => {
    expect(await planWith('sdb', 'n', '/srv/pool')).toMatchObject({
      pools: ['/dev/disk/by-id/ata-B', '/srv/pool'],
      wipes: false,
    })
  })

  it('is cancelled if the user gives an empty reply', () =>
    expect(planWith()).rejects.toThrow('no pool was chosen'))

  it("fails and lists the server's disks in a non-interactive run", () => {
    const report = createReport()
    planInit(servers, NO_ANSWERS, report)
    expect(problemLines(report.problems, 'fails').join()).toMatch(
      /n2: has no blank.*sdb \(1GiB, xfs\)/,
    )
  })
})

it.each([
  ['LINK/new/pool', /is on tmpfs/],
  ['/tmp/pool', /tmpfs|empties at boot/],
  ['/srv/pool', /^$/],
])(
  'accepts a pool directory only if its content survives a reboot (path: %s)',
  async (path, failure) => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-pool-'))
    await symlink('/dev/shm', join(directory.path, 'link'))

    const host = {
      run: async (script: string) => execFileSync('sh', ['-c', script], { encoding: 'utf8' }),
      close: () => undefined,
    }

    const answers = {
      ...NO_ANSWERS,
      poolDirectory: path.replace('LINK', join(directory.path, 'link')),
    }

    const report = createReport()
    await checkPoolDirectories(
      planInit([{ ...surveyedServer(1), host }], answers, report).servers,
      report,
    )
    expect(problemLines(report.problems, 'fails').join()).toMatch(failure)
  },
)
