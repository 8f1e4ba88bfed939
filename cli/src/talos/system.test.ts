import { CPUInfo } from '@keelson/shared/talos-api'
import { describe, expect, it } from 'vitest'
import { cpuFacts, memoryFacts } from './system.ts'
import type { TalosView } from './view.ts'

describe('CPU sockets', () => {
  it('come from the firmware if the kernel reports none (ARM), omitting empty sockets', () => {
    const socket = { manufacturer: 'Ampere(R)', productName: 'Altra Max', coreCount: '128' }
    const view: TalosView = {
      answers: { resources: {} as never, cpus: [CPUInfo.fromPartial({})], memoryBytes: undefined },
      list: () => [
        { id: 'CPU0', spec: socket },
        { id: 'CPU1', spec: { ...socket, coreCount: '0' } },
      ],
      gap: () => undefined,
    }

    const model = { vendor: 'Ampere(R)', modelName: 'Altra Max' }
    expect(cpuFacts(view)).toMatchObject({
      sockets: 1,
      cores: 128,
      threads: 128,
      packages: [{ id: 0, ...model, cores: 128, threads: 128 }],
    })
  })
})

describe('the installed memory of a Talos node', () => {
  const GIB = 2 ** 30
  it.each<[string, usable: number, installed: number | undefined]>([
    ['is the sum of the DIMM sizes', 62 * GIB, 64 * GIB],
    ['is unknown if far less is usable, as with persistent memory', 31 * GIB, undefined],
  ])('%s', (_, memoryBytes, installedBytes) => {
    const gaps: string[] = []
    const view: TalosView = {
      answers: { resources: {} as never, cpus: [], memoryBytes },
      list: () => ['A1', 'A2'].map((id) => ({ id, spec: { sizeMiB: '32768', deviceLocator: id } })),
      gap: (path) => gaps.push(path),
    }

    expect(memoryFacts(view).installedBytes).toBe(installedBytes)
    expect(gaps).toEqual(installedBytes === undefined ? ['installedBytes'] : [])
  })
})
