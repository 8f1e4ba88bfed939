import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createSysReader } from '../index.ts'
import { type TempTree, tempTree } from '../test-trees.ts'
import { setLed } from './locate-led.ts'
import { createNodeDiskTools } from './node-disks.ts'

const SAS = 'serial:ST2400MM0129:WFK0A1B2'
const NVME = 'serial:KIOXIA_KCD8XRUG3T84:7350A0QDT0A1:ns1'
const BOOT = 'serial:MTFDDAK480TDS-1A:22413B6A11C1'

const noTools: CommandRunner = {
  run: ({ file }) => Promise.reject(new Error(`${file} was started`)),
}

function disksOf(tree: TempTree) {
  return createNodeDiskTools({
    runner: noTools,
    clock: createFakeClock(),
    sysroot: tree.root,
    notesDirectory: join(tree.root, 'notes'),
    onWiped: () => undefined,
  })
}

describe('the locate LED of a disk', () => {
  it.each([
    [SAS, '/sys/class/enclosure/6:0:12:0/Slot 03/locate'],
    [NVME, '/sys/class/leds/0000:16:00.0:enclosure:locate/brightness'],
    [NVME, '/sys/bus/pci/slots/21/attention'],
  ])('is found and switched for disk %s through the file %s', async (uid, file) => {
    using tree = tempTree('r660-2s')
    tree.write(file, '0')

    const disks = disksOf(tree)
    const led = await disks.findLed(uid)
    expect(led).toBe(file)
    await disks.setLed(led, true)
    expect(readFileSync(join(tree.root, file), 'utf8')).toBe('1')
    await disks.setLed(led, false)
    expect(readFileSync(join(tree.root, file), 'utf8')).toBe('0')
  })

  it.each([
    [SAS, "Slot 03 of this node has no LED the kernel can light; the disk's serial number is WFK0"],
    [NVME, 'bay 21 of this node has no LED'],
    [BOOT, 'the bay of sda of this node has no LED'],
    ['serial:gone', 'disk serial:gone is not in this node any more'],
  ])(
    'is reported as missing for disk %s, with a hint on how else to find the disk',
    async (uid, message) => {
      using tree = tempTree('r660-2s')
      await expect(disksOf(tree).findLed(uid)).rejects.toThrow(message)
    },
  )
})

describe("a disk's locate LED that only ledctl can control", () => {
  it('is switched without changing other LEDs', async () => {
    const lines: string[] = []
    const runner: CommandRunner = {
      async run({ args, file }) {
        lines.push([file, ...args].join(' '))
        return { stdout: '', stderr: '', exitCode: 0, durationMs: 0 }
      },
    }

    const reader = createSysReader('/')
    await setLed(reader, runner, '/dev/sdb', true)
    await setLed(reader, runner, '/dev/sdb', false)
    expect(lines).toEqual([
      'ledctl --listed-only locate=/dev/sdb',
      'ledctl --listed-only locate_off=/dev/sdb',
    ])
  })
})

describe('wiping a disk', () => {
  it('is refused up front for a system disk or a missing disk', async () => {
    using tree = tempTree('r660-2s')
    const { signal } = new AbortController()
    const { wipe } = disksOf(tree)
    await expect(wipe(BOOT, signal)).rejects.toThrow(
      'disk sda carries the running system: / on sda2',
    )
    await expect(wipe('serial:gone', signal)).rejects.toThrow('is not in this node any more')
  })
})
