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
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { createFakeNode } from './fake-node.ts'
import { type FakeTalos, startFakeTalos } from './machine-api.ts'

const TREE = new URL('../../agent/src/hardware/fixtures/r660-2s', import.meta.url)
const RESOURCES_YAML = readFileSync(new URL('r660-2s.yaml', import.meta.url), 'utf8')

let directory: string
let sysroot: string
let host: FakeTalos

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'keelson-talos-'))
  sysroot = join(directory, 'root')
  cpSync(fileURLToPath(TREE), sysroot, { recursive: true, verbatimSymlinks: true })

  const release = 'ID=talos\nVERSION_ID=v1.13.6\nPRETTY_NAME="Talos (v1.13.6)"\n'
  writeFileSync(join(sysroot, 'etc/os-release'), release)

  const resources = parseAllDocuments(RESOURCES_YAML).map((document) => document.toJS())
  host = await startFakeTalos([createFakeNode('10.0.0.5', { hardware: { resources, sysroot } })])
  writeFileSync(join(directory, 'talosconfig'), host.talosconfig)
})
beforeEach(() => {
  host.role = 'os:reader'
  host.nodes[0]!.version = 'v1.14.0'
})
afterAll(() => {
  host[Symbol.dispose]()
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

describe('the hardware report from Talos', () => {
  it("matches the agent's report, except for the gaps that it declares", async () => {
    const { code, stdout, stderr } = await keelson(
      'talos hardware show --talosconfig talosconfig -o json',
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
        if (told.get(path) === value) {
          equal++
        } else if (!isNamed(path, section)) {
          unnamed.push(`${path}: agent ${String(value)}, Talos ${String(told.get(path))}`)
        }
      }
    }

    expect(unnamed).toEqual([])
    expect(equal).toBeGreaterThan(250)
  })
})

describe('the "talos hardware show" command', () => {
  it.each([
    ['v1.10.9', ['BootIDs', 'LoadedKernelModules']],
    ['v1.11.6', ['BootIDs']],
    ['v1.13.9', ['BootIDs']],
    ['v1.14.0', []],
  ])('with Talos %s reports gaps for %j', async (version, types) => {
    host.nodes[0]!.version = version
    const { code, stdout } = await keelson('talos hardware show --talosconfig talosconfig -o json')
    expect(code).toBe(0)
    expect(stdout.match(/(?<=does not list )\w+/g)?.sort() ?? []).toEqual(types)
  })

  it('names the required role if the client lacks it', async () => {
    host.role = 'os:etcd:backup'
    const { code, stderr } = await keelson('talos hardware show --talosconfig talosconfig')
    expect([code, stderr]).toEqual([8, expect.stringContaining('needs the role os:reader')])
  })

  it('reports a node that the endpoint cannot reach', async () => {
    const { code, stderr } = await keelson(
      'talos hardware show --talosconfig talosconfig --node 10.9.9.9',
    )

    expect(code).toBe(9)
    expect(stderr).toMatch(/no route to that node/)
  })

  it('fails with the certificates of another cluster', async () => {
    using other = await startFakeTalos(host.nodes)
    const config = other.talosconfig.replace(other.address, host.address)
    writeFileSync(join(directory, 'other'), config)
    const { code, stderr } = await keelson('talos hardware show --talosconfig other')
    expect({ code, stderr }).toMatchObject({ code: 8, stderr: expect.stringMatching(/^error: /) })
  })
})
