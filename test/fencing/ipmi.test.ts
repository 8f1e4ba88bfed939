/** The fencer's commands, with the real fence_ipmilan and ipmitool against ipmi_sim. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BmcCommand, BmcResult } from '@keelson/shared/model'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { type TemporaryDirectory, temporaryDirectory } from '../programs/index.ts'
import { runOnBmc } from './fencer.ts'
import { IPMI_PASSWORD, IPMI_SERIAL, type IpmiSim, startIpmiSim } from './ipmi-sim.ts'

const UUID = '00112233-4455-6677-8899-aabbccddeeff'

let directory: TemporaryDirectory
let bmc: IpmiSim
beforeEach(async () => {
  directory = await temporaryDirectory()
  bmc = await startIpmiSim(directory.path, UUID)
})
afterEach(async () => {
  vi.unstubAllEnvs()
  await bmc[Symbol.asyncDispose]()
  await directory[Symbol.asyncDispose]()
})

const isOff = (): boolean => existsSync(join(directory.path, 'off'))

function run(command: Partial<BmcCommand>, settings: object = {}): Promise<BmcResult> {
  const all = { address: bmc.address, password: IPMI_PASSWORD, ...settings }
  return runOnBmc(directory.path, all, { uuid: UUID, ...command })
}

it('switches the power without the password in any argument of ipmitool', async () => {
  const log = join(directory.path, 'arguments')
  const spy = `#!/bin/sh\necho "$@" >>${log}\nexec /usr/bin/ipmitool "$@"\n`
  writeFileSync(join(directory.path, 'ipmitool'), spy, { mode: 0o755 })
  vi.stubEnv('PATH', `${directory.path}:${process.env.PATH}`)
  expect(await run({ switchTo: 'Off' })).toMatchObject({ state: 'Off', error: '' })
  expect(isOff()).toBe(true)
  expect(await run({ switchTo: 'On' })).toMatchObject({ state: 'On', error: '' })
  expect(isOff()).toBe(false)
  expect(readFileSync(log, 'utf8')).toContain('chassis power off')
  expect(readFileSync(log, 'utf8')).not.toContain('s3cret')
})

it.each([
  ['a UUID in SMBIOS byte order', { uuid: '33221100-5544-7766-8899-aabbccddeeff' }, {}],
  ['a UUID in IPMI byte order', { uuid: 'ffeeddcc-bbaa-9988-7766-554433221100' }, {}],
  ['a serial number', { uuid: '', serial: IPMI_SERIAL }, { identifyBy: 'serial' }],
])('recognizes the server by %s', async (_, command, settings) => {
  expect(await run(command, settings)).toMatchObject({ state: 'On', error: '' })
})

it.each([
  ['belongs to another server: its system UUID', { uuid: UUID.replace('ff', '00') }, {}],
  ['belongs to another server: its serial', { serial: 'SN-1' }, { identifyBy: 'serial' }],
  ['the inventory has no unique system UUID', { uuid: '' }, {}],
  ['rejected the user name or password', {}, { password: 'wrong' }],
  ['rejected the session; check "cipher"', {}, { cipher: 17 }],
])('leaves the power on and reports "%s"', async (error, command, settings) => {
  const result = await run({ ...command, switchTo: 'Off' }, settings)
  expect(result).toMatchObject({ state: 'Unknown', error: expect.stringContaining(error) })
  expect(isOff()).toBe(false)
})

it('gives up on a BMC that hangs, and does not switch the power when the BMC responds again', async () => {
  bmc.program.setPaused(true)
  expect(await run({ switchTo: 'Off', timeoutMs: 300 })).toMatchObject({
    state: 'Unknown',
    error: 'the BMC did not answer within 0.3 s',
  })
  bmc.program.setPaused(false)
  expect(await run({})).toMatchObject({ state: 'On' })
})
