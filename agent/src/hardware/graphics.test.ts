import { chmodSync } from 'node:fs'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { matchGpus, readGpuDetails } from './graphics.ts'
import { tempTree } from './test-trees.ts'

describe('the tools that query GPUs', () => {
  it('run in a worker thread, even if there is no GPU', async () => {
    expect(await readGpuDetails(['0000:17:00.0'])).toEqual(new Map())
  })

  it('do not report the size of a PCI BAR as GPU memory', async () => {
    using tree = tempTree()
    const listing = [
      '17:00.0 3D controller: NVIDIA Corporation GA102GL [A10] (rev a1)',
      '\tRegion 1: Memory at 21e000000000 (64-bit, prefetchable) [size=32G]',
    ].join('\n')

    tree.write('/lspci', `#!/bin/sh\ncat <<END\n${listing}\nEND\n`)
    chmodSync(`${tree.root}/lspci`, 0o755)

    // The library runs lspci only for the GPUs in this machine's sysfs, unless it cannot list them.
    const withoutSysfs = `import fs from 'node:fs/promises'
      fs.readdir = () => Promise.reject(new Error('no sysfs'))
      await import('${new URL('./graphics-worker.ts', import.meta.url)}')`

    const worker = new URL(`data:text/javascript,${encodeURIComponent(withoutSysfs)}`)
    const { PATH } = process.env
    process.env.PATH = `${tree.root}:${PATH}`

    try {
      const details = await readGpuDetails(['0000:17:00.0'], { timeoutMs: 60_000, worker })
      expect(details).toEqual(
        new Map([['0000:17:00.0', { vendor: 'NVIDIA Corporation', model: 'GA102GL [A10]' }]]),
      )
    } finally {
      process.env.PATH = PATH
    }
  })

  it('are abandoned after the timeout', async () => {
    const clock = createFakeClock()
    const worker = new URL('data:text/javascript,setInterval(() => {}, 1000)')
    const details = readGpuDetails(['0000:17:00.0'], { clock, worker })
    await clock.advance(10_000)
    expect(await details).toBe('systeminformation did not answer within 10000 ms')
  })

  it.each([
    ['data:text/javascript,throw new Error("boom")', 'systeminformation failed: boom'],
    ['data:text/javascript,', 'systeminformation ended without an answer'],
  ])('give the reason when they fail: %s', async (worker, reason) => {
    expect(await readGpuDetails(['0000:17:00.0'], { worker: new URL(worker) })).toBe(reason)
  })

  it('have their results matched to PCI devices by address, ignoring the domain', () => {
    const controller = {
      busAddress: '17:00.0',
      vendor: 'NVIDIA',
      model: 'A100',
      memoryMib: 40_960,
      driverVersion: '550.54',
    }

    expect(matchGpus(['0000:17:00.0', '0000:65:00.0'], [controller])).toEqual(
      new Map([
        [
          '0000:17:00.0',
          {
            vendor: 'NVIDIA',
            model: 'A100',
            memoryBytes: 40 * 2 ** 30,
            driverVersion: '550.54',
          },
        ],
      ]),
    )
  })
})
