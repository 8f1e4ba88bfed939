/** For lab tests: the real LUKS and LVM drivers, interrupted after each of their steps. */
import { existsSync, readFileSync } from 'node:fs'
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import type { PoolConfig } from '../driver.ts'
import { createLvmStorage } from '../lvm/index.ts'
import { withEncryption } from './pools.ts'

/** A call to repeat until it completes. */
export interface InterruptedCall {
  readonly method: 'preparePool' | 'removePool'
  readonly pool: PoolConfig
  readonly stateDirectory: string
}

/** Crashes once at every step, with a new driver each time. Returns the steps in order. */
export async function crashAtEveryStep(call: InterruptedCall): Promise<string[]> {
  const { method, pool, stateDirectory } = call
  const recordPath = `${stateDirectory}/luks-${pool.uid}.json`
  const crashes = new Map<string, string>()

  function onStep(step: string): void {
    const record = existsSync(recordPath) ? JSON.parse(readFileSync(recordPath, 'utf8')) : {}
    // Step names repeat. The member count tells the disks apart, and the record's optional fields,
    // such as `formatting` and `isErasing`, tell apart the saves that have the same count.
    const position = `${step} ${record.members?.length} ${Object.keys(record).sort()}`
    if (crashes.has(position)) return

    crashes.set(position, step)
    throw new Error(`crashed after: ${step}`)
  }

  const runner = createLocalRunner()
  const options = { runner, stateDirectory, deviceDirectory: '/run/luks-test', onStep }
  for (;;) {
    await runner.run({ file: 'udevadm', args: ['settle'], timeoutMs: 120_000 })
    const before = crashes.size
    try {
      await withEncryption(createLvmStorage(options), options)[method](pool)
      return [...crashes.values()]
    } catch (error) {
      // udev probes a disk after its mapping is closed. The agent retries then, too.
      const isProbed = KeelsonError.from(error).details.some((line) => line.includes('udev-worker'))
      if (crashes.size === before && !isProbed) throw error
    }
  }
}
