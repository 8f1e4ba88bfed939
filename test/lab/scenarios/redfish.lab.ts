/** The fencer's Redfish commands against sushy-tools. Boots no node. */
import type { BmcCommand, BmcResult } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runOnBmc } from '../../fencing/fencer.ts'
import { REDFISH_PASSWORD, type Sushy, startSushy } from '../../fencing/sushy.ts'
import { temporaryDirectory } from '../../programs/index.ts'
import { installTools } from '../../suites/packages.ts'

const FIRST = '27946b59-9e44-4fa7-8e91-f3527a1ef094'
const SECOND = '4c4c4544-0042-3510-8052-b4c04f503232'

const started = new AsyncDisposableStack()
let directory: string
let bmc: Sushy
beforeAll(async () => {
  installTools(['test/fencing/sushy'])
  directory = started.use(await temporaryDirectory()).path
  bmc = started.use(await startSushy(directory, [FIRST, SECOND]))
})
afterAll(() => started.disposeAsync())

function run(system: string, command: Partial<BmcCommand> = {}, settings = {}): Promise<BmcResult> {
  const access = { address: bmc.address(system), password: REDFISH_PASSWORD, caFile: bmc.caFile }
  return runOnBmc(directory, { ...access, ...settings }, { uuid: system, ...command })
}

it.each([
  ['belongs to another server', FIRST, { uuid: SECOND }, {}],
  ['rejected the user name or password', FIRST, {}, { password: 'wrong' }],
  ['self-signed certificate; check "caFile"', FIRST, {}, { caFile: '' }],
  ['HTTP 404', 'missing', {}, {}],
])('refuses to switch the power, and reports "%s"', async (error, system, command, settings) => {
  const result = await run(system, { ...command, switchTo: 'Off' }, settings)
  expect(result).toMatchObject({ state: 'Unknown', error: expect.stringContaining(error) })
})

it('gives up on a BMC that hangs', async () => {
  bmc.program.setPaused(true)
  const result = await run(FIRST, { switchTo: 'Off', timeoutMs: 1_000 })
  bmc.program.setPaused(false)
  expect(result).toMatchObject({ state: 'Unknown', error: 'the BMC did not answer within 1 s' })
})

it('accepts any certificate with verifyTls: false', async () => {
  const result = await run(FIRST, {}, { caFile: '', verifyTls: false })
  expect(result).toMatchObject({ state: 'On', error: '' })
})

it('switches only the configured system, and waits for its new state', async () => {
  expect(await run(FIRST, { switchTo: 'Off' })).toMatchObject({ state: 'Off', error: '' })
  expect(await run(SECOND)).toMatchObject({ state: 'On' })
  expect(await run(FIRST, { switchTo: 'Off' })).toMatchObject({ state: 'Off', error: '' })
  expect(await run(FIRST, { switchTo: 'On' })).toMatchObject({ state: 'On', error: '' })
})
