import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'
import type { HardwareInventory } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { describe, expect, it } from 'vitest'
import { fixture, readSection, tempTree } from '../test-trees.ts'
import { collectInventory } from '../watch.ts'
import { recordNode } from './index.ts'

const clock = systemClock

async function record(sysroot: string, directory: string, isRedacted: boolean, runner = noRunner) {
  await recordNode({ sysroot, clock, directory, isRedacted, runner })
}

const noRunner: CommandRunner | undefined = undefined

/** What a report says, but for when and how fast. */
function saidBy({ sections }: HardwareInventory) {
  return sections.map(({ facts, meta, name }) => ({ name, facts, gaps: meta.gaps }))
}

const reportOf = async (sysroot: string) =>
  saidBy(await collectInventory({ sysroot, clock, node: 'test' }))

/** Every name, link and content below a directory, as one text in lower case. */
function everythingIn(directory: string): string {
  const entries = readdirSync(directory, { withFileTypes: true })
  const texts = entries.map((entry) => {
    const path = join(directory, entry.name)
    if (entry.isDirectory()) return `${entry.name}\n${everythingIn(path)}`

    const content = entry.isSymbolicLink() ? readlinkSync(path) : readFileSync(path, 'latin1')
    return `${entry.name}\n${content}`
  })

  return texts.join('\n').toLowerCase()
}

describe("a recording of a node's hardware", () => {
  it.each(['r660-2s', 'multipath', 'doubtful-ids', 'no-dmi-vm'])(
    'gives the same hardware report as the original: %s',
    async (name) => {
      using copy = tempTree()
      await record(fixture(name), copy.root, false)
      expect(await reportOf(copy.root)).toEqual(await reportOf(fixture(name)))
    },
  )

  it('contains nothing that identifies the server when it is redacted', async () => {
    using copy = tempTree()
    await record(fixture('r660-2s'), copy.root, true)

    const everything = everythingIn(copy.root)
    const secrets = [
      '7XK2M04',
      'CNFCP0023500A1',
      'DC1-A12-U22',
      '80AD0122',
      '7350A0QDT0A1',
      '22413B6A11C1',
      'WFK0A1B2',
      '00ab12cd34ef56aa',
      '500a075143b6a11c',
      '5000c500d7654321',
      'b8:ce:f6:bb',
      '4c4c4544-0058-4b10',
      '0a8d3f50-1111',
      '7f3c0f52-4d0e',
      'r660-2s',
    ]

    expect(everythingIn(fixture('r660-2s'))).toContain(secrets[0]?.toLowerCase())
    expect(secrets.filter((one) => everything.includes(one.toLowerCase()))).toEqual([])
  })

  it('keeps serial numbers and device links consistent when it is redacted', async () => {
    using copy = tempTree()
    await record(fixture('r660-2s'), copy.root, true)

    const { facts: before } = await readSection(fixture('r660-2s'), 'disks')
    const { facts: after } = await readSection(copy.root, 'disks')
    const shape = ({
      identity,
      kernelName,
      model,
      sizeBytes,
      usage,
      bay,
    }: (typeof before.disks)[0]) => ({ identity, kernelName, model, sizeBytes, usage, bay })

    expect(after.disks.map(shape)).toEqual(before.disks.map(shape))

    const [first, second] = after.disks.map(({ serial = '' }) => serial)
    expect(first).toHaveLength('7350A0QDT0A1'.length)
    expect(first?.slice(0, -1)).toBe(second?.slice(0, -1))

    for (const { links, serial = '-' } of after.disks) {
      for (const link of links.filter((one) => one.includes('/ata-'))) {
        expect(link).toContain(serial)
      }
    }
  })

  it('replays the output of tools, without passwords and addresses', async () => {
    using copy = tempTree()
    using node = tempTree('r660-2s')
    node.write('/dev/ipmi0', '')

    const outputs: Readonly<Record<string, string>> = {
      'ipmitool mc info': 'Firmware Revision : 7.10\nManufacturer Name : DELL\n',
      'ipmitool lan print':
        'IP Address : 10.20.30.40\nMAC Address : d0:8e:79:12:34:56\nSNMP Community String : hush\n',
    }

    const runner: CommandRunner = {
      async run({ args, file }) {
        const stdout = outputs[[file, ...args].join(' ')] ?? ''
        return { stdout, stderr: '', exitCode: 0, durationMs: 0 }
      },
    }

    await recordNode({ sysroot: node.root, clock, directory: copy.root, isRedacted: true, runner })

    const { facts } = await readSection(copy.root, 'bmc')
    expect(facts).toMatchObject({ present: true, firmware: '7.10', vendor: 'DELL' })
    expect(facts.address).toMatch(/^10\.\d\d\.\d\d\.\d\d$/)
    expect(facts.mac).toMatch(/^d0:8e:79:/)
    expect(everythingIn(copy.root)).not.toMatch(/10\.20\.30\.40|12:34:56|hush/)
  })

  it('does not overwrite existing files', async () => {
    using copy = tempTree('no-dmi-vm')
    await expect(record(fixture('r660-2s'), copy.root, false)).rejects.toThrow('is not empty')
  })
})
