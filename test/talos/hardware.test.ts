/**
 * One host, described by its agent and by Talos: what both know is equal, and what only the agent
 * knows is named in the report.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { collectInventory } from '@keelson/agent/hardware'
import { runCli } from '@keelson/cli/app'
import { createTestTerminal } from '@keelson/cli/testing'
import { HardwareInventory } from '@keelson/shared/api'
import { hardwareInventoryCodec } from '@keelson/shared/codec'
import type { HardwareSection } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startTalosDouble, type TalosDouble } from './machine-api.ts'

const TREE = new URL('../../agent/src/hardware/fixtures/r660-2s', import.meta.url)
const RESOURCES_YAML = readFileSync(new URL('r660-2s.yaml', import.meta.url), 'utf8')

let directory: string
let sysroot: string
let host: TalosDouble

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'keelson-talos-'))
  sysroot = join(directory, 'root')
  cpSync(fileURLToPath(TREE), sysroot, { recursive: true, verbatimSymlinks: true })
  const release = 'ID=talos\nVERSION_ID=v1.13.6\nPRETTY_NAME="Talos (v1.13.6)"\n'
  writeFileSync(join(sysroot, 'etc/os-release'), release)
  host = await startTalosDouble({ resourcesYaml: RESOURCES_YAML, sysroot })
  writeFileSync(join(directory, 'talosconfig'), host.talosconfig)
})
afterAll(() => {
  host.close()
  rmSync(directory, { recursive: true })
})

async function keelson(words: string) {
  const terminal = createTestTerminal({ directory })
  const code = await runCli(words.split(' '), terminal)
  return { code, ...terminal.output }
}

/** Each value with the names of the fields that lead to it. */
function leaves(value: unknown, path: readonly string[] = []): Map<string, unknown> {
  if (typeof value !== 'object' || value === null) return new Map([[path.join('.'), value]])
  return new Map(
    Object.entries(value).flatMap(([key, field]) => [...leaves(field, [...path, key])]),
  )
}

/** Whether a gap names one of the fields on the way to a value; its path ends with the field. */
function isNamed(path: string, { meta }: HardwareSection): boolean {
  const words = meta.gaps.flatMap((gap) =>
    `${gap.path.split('.')[1]} ${gap.reason}`.split(/[^A-Za-z]+/),
  )
  return path
    .split('.')
    .slice(1)
    .some((field) => words.includes(field))
}

describe('a host that both describe', () => {
  it('is the same in both reports, but for what Talos says it does not tell', async () => {
    const { code, stdout, stderr } = await keelson(
      'talos hardware --talosconfig talosconfig -o json',
    )
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    const report = HardwareInventory.fromJSON(JSON.parse(stdout))
    const talos = hardwareInventoryCodec.read(report, 'talos')
    const agent = await collectInventory({ sysroot, clock: systemClock, node: 'r660-2s' })
    expect(talos.node).toBe(agent.node)
    expect(talos.sections.map(({ name }) => name)).toEqual(agent.sections.map(({ name }) => name))
    const unnamed: string[] = []
    let equal = 0
    for (const [index, section] of talos.sections.entries()) {
      const told = leaves(section.facts ?? {}, [section.name])
      for (const [path, value] of leaves(agent.sections[index]?.facts ?? {}, [section.name])) {
        if (told.get(path) === value) equal++
        else if (!isNamed(path, section))
          unnamed.push(`${path}: agent ${String(value)}, Talos ${String(told.get(path))}`)
      }
    }
    expect(unnamed).toEqual([])
    expect(equal).toBeGreaterThan(250)
  })
})

describe('asking a host', () => {
  it('that the endpoint does not know says so', async () => {
    const { code, stderr } = await keelson(
      'talos hardware --talosconfig talosconfig --node 10.9.9.9',
    )
    expect(code).toBe(9)
    expect(stderr).toMatch(/no route to that node/)
  })

  it('with a certificate of another cluster is refused by either side', async () => {
    const other = await startTalosDouble({ resourcesYaml: RESOURCES_YAML, sysroot })
    other.close()
    const config = other.talosconfig.replace(other.address, host.address)
    writeFileSync(join(directory, 'other'), config)
    const { code, stderr } = await keelson('talos hardware --talosconfig other')
    expect({ code, stderr }).toMatchObject({ code: 8, stderr: expect.stringMatching(/^error: /) })
  })
})
