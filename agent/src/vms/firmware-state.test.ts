import { mkdir, mkdtemp, open, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createFakeClock } from '@keelson/shared/testing'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { openFirmwareStateStore } from './firmware-state.ts'
import { type PerformOptions, performStep } from './perform.ts'
import type { DomainAction, VmPlanInput } from './plan-context.ts'
import { openVmRecordStore } from './records.ts'
import { openVmSystem } from './system.ts'

const uid = '00000000-0000-4000-8000-000000000001'
let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-firmware-'))
  await writeFile(join(directory, 'state'), '')
  await truncate(join(directory, 'state'), 2 ** 22)
})
afterEach(() => rm(directory, { recursive: true }))

function nodeOf(node: string) {
  const libvirtDirectory = join(directory, node)
  const firmware = openFirmwareStateStore({ node, libvirtDirectory, deviceDirectory: directory })
  const path = join(libvirtDirectory, 'swtpm', uid, 'tpm2/tpm2-00.permall')

  const remember = async (text: string) => {
    await mkdir(dirname(path), { recursive: true })
    await writeFile(path, text)
  }

  return {
    remember,
    save: (text: string) => remember(text).then(() => firmware.save(uid, 'state')),
    async start() {
      await firmware.restore(uid, 'state')
      return readFile(path, 'utf8').catch(() => 'nothing')
    },
  }
}

async function tear(place: number): Promise<void> {
  await using file = await open(join(directory, 'state'), 'r+')
  await file.write('torn', place * 2 ** 21 + 100)
}

it('a starting VM gets its firmware state from its volume, unless this node saved it last and may have newer local files', async () => {
  const [n1, n2] = [nodeOf('n1'), nodeOf('n2')]
  expect(await n1.start()).toBe('nothing')
  await n1.save('one')
  await n1.remember('not saved before the power was lost')
  expect(await n1.start()).toBe('not saved before the power was lost')
  expect(await n2.start()).toBe('one')
  await n2.save('two')
  expect(await n1.start()).toBe('two')
})

it('falls back to the previous firmware state after a torn write, and fails if both saved copies are damaged', async () => {
  const [n1, n2] = [nodeOf('n1'), nodeOf('n2')]
  await n1.save('first')
  await tear(0)
  expect(await n2.start()).toBe('nothing')
  for (const text of ['one', 'two', 'three']) await n1.save(text)
  await tear(0)
  expect(await n2.start()).toBe('two')
  await tear(1)
  await expect(n2.start()).rejects.toMatchObject({ code: 'DATA_LOSS' })
})

it('resets the UEFI variables, but not the TPM, when Secure Boot is turned on', async () => {
  const libvirtDirectory = join(directory, 'n1')
  const firmware = openFirmwareStateStore({
    node: 'n1',
    libvirtDirectory,
    deviceDirectory: directory,
  })

  const variables = join(libvirtDirectory, 'qemu/nvram', `${uid}_VARS.fd`)

  const start = async (mode: string): Promise<string> => {
    await rm(libvirtDirectory, { recursive: true, force: true })
    await firmware.restore(uid, 'state', mode)
    return readFile(variables, 'utf8').catch(() => 'nothing')
  }

  await mkdir(dirname(variables), { recursive: true })
  await writeFile(variables, 'no keys')
  await nodeOf('n1').save('sealed')
  expect([await start('Uefi'), await start('Uefi')]).toEqual(['no keys', 'no keys'])
  expect([await start('UefiSecureBoot'), await start('UefiSecureBoot')]).toEqual([
    'nothing',
    'nothing',
  ])
  expect(await nodeOf('n2').start()).toBe('sealed')
})

const DEFINE: DomainAction = { type: 'Define', xml: '' }
const WANTED = { firmwareVolume: 'state' }
const MIGRATED = { leaving: { node: 'n2' }, firmware: { volume: 'state' } }

it.each<[string, DomainAction, object, string, string]>([
  ['the VM returns to this node', DEFINE, { wanted: WANTED }, 'older', 'older'],
  ['the VM is only edited', DEFINE, { wanted: WANTED, observed: {} }, 'older', 'newer'],
  ['the VM gets its first firmware volume', DEFINE, { wanted: WANTED }, '', 'newer'],
  ['the VM has migrated away', { type: 'Forget' }, { record: MIGRATED }, '', 'nothing'],
])(
  "a node's local UEFI variables are used at the next start only if they cannot be outdated (case: %s)",
  async (_, step, facts, saved, used) => {
    const firmware = openFirmwareStateStore({
      node: 'n1',
      libvirtDirectory: directory,
      deviceDirectory: directory,
    })

    const variables = join(directory, 'qemu/nvram', `${uid}_VARS.fd`)
    await mkdir(dirname(variables), { recursive: true })
    await writeFile(variables, saved)
    if (saved) await firmware.save(uid, 'state')

    await writeFile(variables, 'newer')

    const situation = {
      uid,
      record: {},
      host: { deviceDirectory: directory },
      ...facts,
    } as VmPlanInput

    const options = {
      clock: createFakeClock(),
      firmware,
      libvirt: { callWithXml: async () => undefined },
      records: openVmRecordStore(directory),
      system: openVmSystem({
        sysroot: directory,
        deviceDirectory: directory,
        runDirectory: directory,
      }),
      plugs: { unplug: async () => undefined },
    } as unknown as PerformOptions

    await performStep(step, situation, options, new AbortController().signal)
    await firmware.restore(uid, 'state')
    expect(await readFile(variables, 'utf8').catch(() => 'nothing')).toBe(used)
  },
)
