/** The question for the DRBD source and its checks. The lab's `dkms` scenario runs the real APT. */
import { expect, it } from 'vitest'
import type { Session } from '../../verb/index.ts'
import { createReport, problemLines } from '../host/index.ts'
import { chooseDrbd } from './choose-drbd.ts'
import type { Server } from './connect.ts'
import { NO_ANSWERS, surveyedServer } from './fixture.ts'
import type { Planned } from './plan-server.ts'

const MIRRORED = { madison: 'drbd-dkms | 9.3.3-1 | file:/srv/mirror ./ Packages' }

/** A server with DRBD 8.4. `outputs` has the output of each script that contains its key. */
function server(outputs: Record<string, string> = {}, role = 'node'): Planned<Server> {
  const run = async (script: string): Promise<string> =>
    Object.entries(outputs).find(([key]) => script.includes(key))?.[1] ?? ''

  const surveyed = surveyedServer(1, 'drbd\t8.4.11', 'kernel\t6.12.1-amd64')

  return { ...surveyed, host: { run }, plan: { role } } as unknown as Planned<Server>
}

async function choose(servers: readonly Planned<Server>[], answer = '', report = createReport()) {
  const prompts: string[] = []

  async function ask(prompt: string): Promise<string> {
    prompts.push(prompt)
    return answer
  }

  const ignore = (): void => undefined
  const session = {
    terminal: { ask, stderr: { write: ignore } },
    progress: { clear: ignore, show: ignore },
  } as unknown as Session

  const { drbd } = await chooseDrbd(session, servers, NO_ANSWERS, report, true)
  return { drbd, prompts, failures: problemLines(report.problems, 'fails').join('\n') }
}

it.each([
  ['apt', [server(MIRRORED), server(MIRRORED)]],
  ['linbit', [server(MIRRORED), server()]],
])(
  'suggests "%s" as the DRBD source based on the servers\' APT packages, and leaves the online patch service (SPAAS) off',
  async (source, servers) => {
    expect(await choose(servers)).toMatchObject({
      prompts: [`DRBD source [${source}]: `],
      drbd: { source, allowsSpaas: false },
      failures: '',
    })
  },
)

it('does not prompt for a DRBD source if an earlier preflight check has failed', async () => {
  const report = createReport()
  report.fail('n1', 'has no KVM')

  expect(await choose([server()], '', report)).toEqual({ prompts: [], failures: 'n1: has no KVM' })
})

it('accepts DRBD 8.4 for a cluster with a witness, which holds no replica', async () => {
  const { failures } = await choose([server({}, 'witness')], '8.4')
  expect(failures).toBe('')
})

it.each([
  ['E: Unable to locate package linux-headers-6.12.1-amd64', 'run apt full-upgrade and reboot'],
  ["E: Package 'drbd-dkms' has no installation candidate", 'no APT source has drbd-dkms'],
  [' drbd-dkms : Depends: drbd-utils (>= 9.28.0)', 'Depends: drbd-utils (>= 9.28.0); supply'],
])(
  'turns the APT error "%s" into an explanation of why DRBD cannot be installed',
  async (output, expected) => {
    const { failures } = await choose([server({ '--simulate': output })], 'apt')
    expect(failures).toContain(expected)
  },
)

it('the DRBD preflight reports a failing apt-get update only if a required package cannot be found', async () => {
  const broken = { 'update --error-on': 'E: Failed to fetch file:/srv/mirror/Packages' }
  expect((await choose([server(broken)], 'apt')).failures).toBe('')

  const lacking = server({ ...broken, '--simulate': 'E: Unable to locate package gcc' })
  expect((await choose([lacking], 'apt')).failures).toMatch(/^n1: apt-get update fails.*to fetch/)
})
