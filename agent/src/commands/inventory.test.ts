import { SECTION_NAMES } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { fixture } from '../hardware/test-trees.ts'
import { runInventoryCommand } from './inventory.ts'

async function run(...args: string[]) {
  let stdout = ''
  await runInventoryCommand(args, (text) => {
    stdout += text
  })

  return { stdout }
}

const SERVER = ['--sysroot', fixture('r660-2s')]

describe('keelson-agent inventory', () => {
  it('prints the hardware inventory as proto3 JSON', async () => {
    const { stdout } = await run(...SERVER, '-o', 'json')
    const { sections } = JSON.parse(stdout) as { sections: { meta: { name: string } }[] }
    expect(sections.map((section) => section.meta.name)).toEqual(SECTION_NAMES)
    expect(sections[0]).toMatchObject({ system: { serial: '7XK2M04', bootMode: 'BOOT_MODE_UEFI' } })
  })

  it('prints the hardware inventory as YAML', async () => {
    const json = await run(...SERVER, '-o', 'json', '--section', 'memory')
    const yaml = await run(...SERVER, '-o', 'yaml', '--section', 'memory')
    const facts = (report: { sections: { memory: unknown }[] }) => report.sections[0]?.memory
    expect(facts(parse(yaml.stdout))).toEqual(facts(JSON.parse(json.stdout)))
  })

  it('prints a summary of the selected sections, including the values that could not be read', async () => {
    const { stdout } = await run(...SERVER, '--section', 'disks', '--section', 'os')
    expect(stdout).toMatch(/^DISKS {2}partial, read in \d+ ms$/m)
    expect(stdout).toMatch(/nvme0n1 +3\.5 TiB +nvme .* LVM_PV \(volume group keel-nvme\)/)
    expect(stdout).toContain('  gap disks[nvme1n1].usage: /dev/nvme1n1 does not exist')
    expect(stdout).toMatch(/^ {2}drbd +loaded +9\.2\.11$/m)
    expect(stdout).not.toContain('CPU')
  })

  it.each([
    [['-o', 'xml'], /^unknown output "xml", choose table, json, yaml$/],
    [['--section', 'gpu'], /^unknown section "gpu", choose system, cpu, /],
    [['--bogus'], /--bogus/],
    [['extra'], /extra/],
  ])('refuses the arguments %j as wrong usage', async (args, message) => {
    await expect(run(...args)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringMatching(message),
    })
  })

  it('prints its usage', async () => {
    const { stdout } = await run('--help')
    expect(stdout).toContain('Usage: keelson-agent inventory')
  })
})
