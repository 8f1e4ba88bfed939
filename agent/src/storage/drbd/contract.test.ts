/**
 * Checks rendered configurations and computed sizes against the real drbd-utils. Dry runs and
 * metadata on loop devices need no kernel module.
 */
import { mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { ResourceContext } from './context.ts'
import { checkMetadata, makeMetadata } from './create-metadata.ts'
import { backingBytes, dataBytes } from './metadata-size.ts'
import {
  hashResourceConfig,
  renderResource,
  withoutTwoPrimaries,
  withQuorumSetting,
} from './render.ts'
import { configFixture } from './testing.ts'
import { createDrbdTools } from './tools.ts'
import { type ProfileKind, peerSlots, profileOf } from './versions.ts'

const runner = createLocalRunner()
const KINDS = [
  {
    kind: 'TwoReplicas',
    profile: profileOf('8.4.11', '9.22.0'),
    adm: '/lib/drbd/drbdadm-84',
    format: 'v08',
  },
  { kind: 'Full', profile: profileOf('9.2.19', '9.22.0'), adm: 'drbdadm', format: 'v09' },
] as const

const MIB = 1024 * 1024

let directory: string
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-drbd-'))
})
afterAll(() => rm(directory, { recursive: true }))

describe.each(KINDS)('drbd-utils with the $kind profile', ({ kind, profile, adm, format }) => {
  async function plan(text: string, command: string): Promise<string[]> {
    const path = join(directory, `${kind}.conf`)
    await writeFile(path, `global { usage-count no; }\n${text}`)
    const args = ['-c', path, '-d', command, 'data']
    const { stdout } = await runner.run({ file: adm, args, timeoutMs: 300_000 })
    return stdout.trim().split('\n')
  }

  const render = (peers: number, twoPrimaries = false) => {
    const options = { 'net.ping-int': '5', 'disk.c-plan-ahead': '10' }
    const config = configFixture(peers, {}, { options })
    return renderResource(config, { profile, hostName: hostname(), twoPrimaries })
  }

  it('accept the rendered configuration in a dry run of `adjust`', async () => {
    const lines = await plan(render(1), 'adjust')
    const all = lines.join('\n')
    expect(all).toMatch(/new-resource data/)
    expect(all).toMatch(/new-minor data 1000 0/)
    expect(all).toMatch(/attach 1000 \/dev\/vg\/data \/dev\/vg\/data internal --size=32768k/)
    expect(all).toMatch(/ipv4:10\.0\.0\.1:7000 ipv4:10\.0\.0\.2:7001/)
    expect(all).toMatch(/--ping-int=5/)
    expect(all).toMatch(/--c-plan-ahead=10/)
    expect(all).toMatch(/--allow-two-primaries=no/)
    expect(lines.at(-1)).toMatch(/ connect data/)
  })
  it("accept the module's maximum number of nodes, and dual-primary mode", async () => {
    expect((await plan(render(0), 'adjust')).join('\n')).toMatch(/attach 1000/)

    if (kind === 'Full') {
      const all = (await plan(render(3), 'adjust')).join('\n')
      expect(all).toMatch(/peer-device-options data 2 0 .*--bitmap=no/)
      expect(all.match(/ connect data /g)).toHaveLength(3)
    }

    expect((await plan(render(1, true), 'adjust')).join('\n')).toMatch(/--allow-two-primaries=yes/)
    expect(withoutTwoPrimaries(render(1, true))).toBe(render(1))
  })
  it("accept a number of copies, which a class's options cannot override", async () => {
    const options = { 'options.quorum-minimum-redundancy': '1', 'disk.fencing': 'dont-care' }
    const [key, value] = Object.entries(options)[kind === 'Full' ? 0 : 1]!

    const renderWith = (change: { copies?: number }): string => {
      const config = configFixture(1, {}, { ...change, options: { [key]: value } })
      return renderResource(config, { profile, hostName: hostname(), twoPrimaries: false })
    }

    const [guarded, granted] = [renderWith({ copies: 2 }), renderWith({})]
    expect((await plan(guarded, 'adjust')).join('\n')).toMatch(
      kind === 'Full'
        ? /--quorum=2 --quorum-minimum-redundancy=2/
        : /--fencing=resource-and-stonith/,
    )

    // A grant changes nothing else.
    expect(withQuorumSetting(guarded, 0, profile)).toBe(granted)
    expect(hashResourceConfig(guarded, profile)).toBe(hashResourceConfig(granted, profile))
  })
  it.each([1, 64, 1000, 1024, 102_401, 3 * 1024 * 1024])(
    'leave exactly as much space for data as Keelson calculates, after creating metadata on a disk of %i MiB',
    async (sizeMib) => {
      for (const gross of [sizeMib * MIB, backingBytes(kind, sizeMib * MIB)]) {
        expect(dataBytes(kind, gross)).toBe(await measure(kind, format, gross))
      }

      const enough = backingBytes(kind, sizeMib * MIB)
      expect(dataBytes(kind, enough)).toBeGreaterThanOrEqual(sizeMib * MIB)
      expect(dataBytes(kind, enough - 4096)).toBeLessThan(sizeMib * MIB)
    },
  )
})

it.each(KINDS)('drbdmeta finds $kind metadata after its disk has grown', async ({ format }) => {
  const image = join(directory, `${format}-grown.img`)
  const run = async (file: string, ...args: string[]) =>
    (await runner.run({ file, args, timeoutMs: 30_000, acceptExitCodes: [0, 1, 255] })).exitCode

  await writeFile(image, '')
  await truncate(image, 64 * MIB)

  const attach = { file: 'losetup', args: ['--find', '--show', image], timeoutMs: 30_000 }
  const device = (await runner.run(attach)).stdout.trim()
  const meta = (...args: string[]) => run('drbdmeta', '--force', ...args)
  const place = ['1048001', format, device, 'internal']
  const node = format === 'v09' ? ['--node-id', '0'] : []
  try {
    await meta(...place, 'create-md', ...(format === 'v09' ? ['7'] : []))
    await truncate(image, 80 * MIB)
    await run('losetup', '--set-capacity', device)
    expect(await meta(...node, ...place, 'get-gi')).not.toBe(0)
    expect(await meta(...place, 'check-resize')).toBe(0)
    expect(await meta(...node, ...place, 'get-gi')).toBe(0)

    const other = KINDS.find((one) => one.format !== format)!
    const context = { runner, profile: other.profile, tools: createDrbdTools(runner) }
    const config = configFixture(1, { disk: device, minor: 1_048_001, provisioned: true })
    const subject = { context, config, hasSeenMetadata: false } as unknown as ResourceContext
    await expect(checkMetadata(subject)).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
      message: expect.stringMatching(/has DRBD \S+ metadata, but this node runs \d/),
    })

    if (format === 'v09') expect(await meta('--node-id', '1', ...place, 'forget-peer')).toBe(0)
  } finally {
    await run('losetup', '--detach', device)
  }
})

it.each(KINDS)(
  'the $kind DRBD metadata copied from a snapshot is erased from the data area when the new disk is larger',
  async (one) => {
    const image = join(directory, `${one.format}-restored.img`)
    const run = async (file: string, ...args: string[]) =>
      (await runner.run({ file, args, timeoutMs: 30_000 })).stdout.trim()

    await writeFile(image, Buffer.alloc(64 * MIB, 'x'))

    const device = await run('losetup', '--find', '--show', image)
    const place = ['1048002', one.format, device, 'internal']
    const slots = one.kind === 'Full' ? [String(peerSlots(one.kind))] : []
    try {
      await run('drbdmeta', '--force', ...place, 'create-md', ...slots)
      await truncate(image, 80 * MIB)
      await run('losetup', '--set-capacity', device)

      const config = configFixture(1, { disk: device, snapshotBytes: 64 * MIB, minor: 1_048_002 })
      const context = { runner, profile: one.profile, tools: createDrbdTools(runner) }
      const subject = {
        context,
        config,
        kernel: () => undefined,
        remember: async () => undefined,
      } as unknown as ResourceContext

      await makeMetadata(subject)

      const data = await readFile(image)
      const end = dataBytes(one.kind, 64 * MIB)
      expect(data.subarray(0, end).every((byte) => byte === 0x78)).toBe(true)
      expect(data.subarray(end, dataBytes(one.kind, 80 * MIB)).every((byte) => byte === 0)).toBe(
        true,
      )
    } finally {
      await run('losetup', '--detach', device)
    }
  },
)

/** The offset at which the real `drbdmeta` puts the metadata on a device of this size. */
async function measure(kind: ProfileKind, format: string, grossBytes: number): Promise<number> {
  const image = join(directory, `${kind}.img`)
  await writeFile(image, '')
  await truncate(image, grossBytes)

  const run = async (file: string, ...args: string[]) =>
    (await runner.run({ file, args, timeoutMs: 30_000 })).stdout.trim()

  const device = await run('losetup', '--find', '--show', image)
  const slots = kind === 'Full' ? [String(peerSlots(kind))] : []
  try {
    // The minor is only a name for a lock here.
    const target = ['1048000', format, device, 'internal']
    await run('drbdmeta', '--force', ...target, 'create-md', ...slots)
    const dump = await run('drbdmeta', '--force', ...target, 'dump-md')
    return Number(/^# bm_offset (\d+)$/m.exec(dump)?.[1])
  } finally {
    await run('losetup', '--detach', device)
  }
}
